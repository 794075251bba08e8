/**
 * An XState application that runs in several processes: start two, each with a name, and stop the one that leads.
 * Change its settings with `quoratectl put examples/reporter/settings '{"greeting":"Hi","everyMs":200}'`.
 */
import { createActor, toPromise } from 'xstate';
import { connectToCluster, print, untilStopped, whenAborted } from './connecting.js';
import { reporterMachine } from './reporter-machine.js';

const [name = `reporter-${process.pid}`] = process.argv.slice(2);
const stopped = whenAborted(untilStopped());
await using client = await connectToCluster();

const actor = createActor(reporterMachine, { input: { client, name } });
let shown = '';
actor.subscribe((snapshot) => {
  if (!snapshot.matches('running')) return;
  const state = snapshot.matches({ running: 'leading' }) ? 'leading' : 'standby';
  const line = `${name}: ${state}, with the greeting ${snapshot.context.settings.greeting}`;
  if (line !== shown) print(line);
  shown = line;
});
actor.start();

await Promise.race([stopped, toPromise(actor)]);
// This starts the release of the lock, and closing the client completes it.
actor.stop();
const snapshot = actor.getSnapshot();
if (snapshot.matches('failed')) throw snapshot.context.failure;
