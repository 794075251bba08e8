/** A progress report: a worker reports 0 to 100 %, and others follow it. */
import { followWork, startWork } from '../client/index.js';
import { connectToCluster, print } from './connecting.js';

const key = 'examples/progress';
await using worker = await connectToCluster();
await using watcher = await connectToCluster();
await watcher.kv.delete(key);

const work = await startWork(worker, key, { ttlMs: 5_000 });
const following = (async () => {
  for await (const { percent, note } of followWork(watcher, key)) print(`${percent} % ${note}`);
})();
for (const [percent, note] of [
  [25, 'reading'],
  [75, 'sorting'],
  [100, 'done'],
] as const) {
  await work.report(percent, note);
}
await following;
