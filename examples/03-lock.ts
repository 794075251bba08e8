/**
 * Two sessions contend for a lock. Writes go into a transaction guarded by the lock: otherwise a paused holder could
 * still write after another got the lock.
 */
import { createMutex, op, openSession } from '../client/index.js';
import { connectToCluster, print } from './connecting.js';

const prefix = 'examples/lock';
await using clientA = await connectToCluster();
await using clientB = await connectToCluster();
await clientA.kv.delete(`${prefix}/`, { prefix: true });
const watcher = clientA.watch(`${prefix}/`, { prefix: true });
await watcher.created;

await using a = await openSession(clientA);
await using b = await openSession(clientB);

await using ofA = await createMutex(a, prefix).acquire();
print('A has the lock');
const waiting = createMutex(b, prefix).acquire();

const seen: string[] = [];
for await (const { events } of watcher) {
  seen.push(...events.map(({ type }) => type.toUpperCase()));
  if (seen.length === 2) {
    print('B is in the queue');
    await ofA.release();
    print('A lets go');
    await using ofB = await waiting;
    print(`B has the lock, and its fencing token is greater: ${ofB.fencingToken > ofA.fencingToken}`);
    const write = op.put('examples/guarded', 'by B');
    const { succeeded } = await clientB.kv.txn().if(ofB.isOwner()).then(write).commit();
    print(`B's guarded write: ${succeeded}`);
  }
  if (seen.length === 4) break;
}
print(`the watcher saw ${seen.join(', ')}`);
