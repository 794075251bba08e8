/** A lease: its key exists while the lease is renewed, and expires afterwards. */
import { connectToCluster, print } from './connecting.js';

await using client = await connectToCluster();
const lease = await client.lease.grant(2_000);
print(`granted: ${lease.ttlMs} ms`);

const key = 'examples/lease';
const { header } = await client.kv.put(key, 'here', { lease: lease.id });
const watcher = client.watch(key, { startRevision: header.revision + 1 });

const keepAlive = client.lease.keepAlive(lease.id, { ttlMs: lease.ttlMs });
await new Promise<void>((resolve) => {
  let renewals = 0;
  keepAlive.onRenewed(() => {
    renewals++;
    if (renewals === 3) resolve();
  });
});
print(`renewed three times: the key says ${await client.text.get(key)}`);

keepAlive.stop();
print('no longer renewed');
for await (const { events } of watcher) {
  for (const event of events) print(`${event.type}: ${event.cause}`);
  break;
}
const gone = await client.kv.get(key);
print(`keys left: ${gone.count}`);
