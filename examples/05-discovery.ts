/** Service discovery: endpoints come every few seconds, one deregisters, one crashes; a client prints the live list. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import { createServiceRegistry } from '../client/index.js';
import { connectToCluster, print } from './connecting.js';

const service = 'examples/services/web';
const every_ms = Number(process.argv[2] ?? 2_000);
await using client = await connectToCluster();
await client.kv.delete(`${service}/`, { prefix: true });

const watching = new AbortController();
const registry = createServiceRegistry(client, service);
const printing = (async () => {
  for await (const endpoints of registry.watch({ signal: watching.signal })) {
    print(`live: ${endpoints.map(({ id, address }) => `${id}@${address}`).join(' ') || 'nobody'}`);
    if (endpoints.length === 1 && endpoints[0]?.id === 'c') watching.abort();
  }
})();

/** Resolves when the endpoint has registered, and a while has passed. */
async function startEndpoint(id: string, address: string) {
  const endpoint = fork(new URL('endpoint.js', import.meta.url), [service, id, address]);
  await once(endpoint, 'message');
  await pause(every_ms);
  return endpoint;
}

const a = await startEndpoint('a', '10.0.0.1:80');
const b = await startEndpoint('b', '10.0.0.2:80');
const c = await startEndpoint('c', '10.0.0.3:80');
print('a deregisters');
a.disconnect();
await once(a, 'exit');
await pause(every_ms);
print('b crashes');
b.kill('SIGKILL');
await printing;
c.disconnect();
