/**
 * An order service as a workflow. `15-orders work` runs a worker: start several, and kill them when you like.
 * `15-orders place ID` places an order, which expires unless `15-orders pay ID` follows within a minute.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { fromPromise, setup } from 'xstate';
import { createWorkflow } from '../client/index.js';
import { connectToCluster, print, untilStopped } from './connecting.js';

const machine = setup({
  types: { input: {} as string, context: {} as { id: string }, events: {} as { type: 'pay' } },
  actors: {
    charge: fromPromise(async ({ self, signal }) => {
      print(`charging under the key ${self.id}`);
      await sleep(2_000, undefined, { signal });
    }),
  },
  actions: { tell: ({ context }, state: string) => print(`${context.id} is ${state}`) },
}).createMachine({
  id: 'order',
  context: ({ input }) => ({ id: input }),
  initial: 'open',
  states: {
    open: { on: { pay: 'charging' }, after: { 60_000: 'expired' } },
    charging: { invoke: { id: 'charge', src: 'charge', onDone: 'paid', onError: 'open' } },
    paid: { type: 'final', entry: { type: 'tell', params: 'paid' } },
    expired: { type: 'final', entry: { type: 'tell', params: 'expired' } },
  },
});

const [command, id] = process.argv.slice(2);
await using client = await connectToCluster();
const orders = createWorkflow(client, 'examples/orders', machine, { removeAfterMs: 3_600_000 });

if (command === 'work') await orders.work({ signal: untilStopped(), ttlMs: 3_000 });
else if (command === 'place' && id !== undefined) await orders.start(id, id);
else if (command === 'pay' && id !== undefined) await orders.send(id, { type: 'pay' }, { eventId: 'payment' });
else throw new Error('the arguments must be "work", "place ID" or "pay ID"');
