/** A task scheduler: two workers share the tasks; one task fails at first, and the failed attempt is recorded. */
import { createTaskScheduler } from '../client/index.js';
import { connectToCluster, print } from './connecting.js';

const prefix = 'examples/tasks';
await using client = await connectToCluster();
await client.kv.delete(`${prefix}/`, { prefix: true });
const scheduler = createTaskScheduler<string>(client, prefix);

const stop = new AbortController();
const working = ['worker-1', 'worker-2'].map((name) =>
  scheduler.work({
    name,
    signal: stop.signal,
    run: ({ work, attempt }) => {
      if (work === 'bake' && attempt === 1) throw new Error('the oven is cold');
      return `${work}: done`;
    },
  }),
);

for (const work of ['mix', 'bake', 'eat']) {
  await scheduler.schedule(work, work, { retryDelayMs: 2_000 });
  const states: string[] = [];
  for await (const task of scheduler.follow(work)) {
    if (states.at(-1) !== task.state) states.push(task.state);
    if (task.state !== 'Finished') continue;
    print(`${work}: ${states.join(' → ')}, after ${task.attempt} attempt(s): ${String(task.result)}`);
    for (const { attempt, error } of task.failures) print(`${work}: attempt ${attempt} failed: ${error}`);
  }
}
stop.abort();
await Promise.all(working);
