/** A liveness probe: reports which processes are alive, have left, or have died. */
import { createLivenessProbe } from '../client/index.js';
import { connectToCluster, print } from './connecting.js';

const prefix = 'examples/alive';
await using client = await connectToCluster();
await client.kv.delete(`${prefix}/`, { prefix: true });

await using forA = await connectToCluster();
await using forB = await connectToCluster();
const a = await createLivenessProbe(forA, prefix).join('a', { ttlMs: 2_000 });
await createLivenessProbe(forB, prefix).join('b', { ttlMs: 2_000 });

const probe = createLivenessProbe(client, prefix);
print(`alive: ${(await probe.alive()).join(' ')}`);
for await (const { name, what } of probe.watch()) {
  print(`${name} ${what}`);
  // Simulates a crash: b does not leave, so its lease expires.
  if (name === 'b' && what === 'appeared') await forB.close();
  if (what === 'died') await a.leave();
  if (what === 'left') break;
}
