/** Configuration: read and checked at the start, followed while the program runs, and never replaced by a bad one. */
import type { Config } from '../client/index.js';
import { connectToCluster, print, whenAborted } from './connecting.js';
import { followSettings, type Settings, settingsKey as key } from './settings.js';

await using client = await connectToCluster();
await client.kv.put(key, '{"workers":2}');

const done = new AbortController();
const config: Config<Settings> = await followSettings(client, {
  onChange: ({ workers }) => {
    print(`now ${workers} workers`);
    if (workers === 4) done.abort();
  },
  onRejected: ({ message }) => print(`still ${config.current.workers} workers: ${message}`),
});
print(`begins with ${config.current.workers} workers`);

// Another process writes two configurations; the second is invalid.
for (const written of ['{"workers":3}', '{"workers":-1}', '{"workers":4}']) await client.kv.put(key, written);
// The event may have come before the put's answer, so the signal may have aborted already.
await whenAborted(done.signal);
config.close();
