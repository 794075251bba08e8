/** `--only workflows`: the order flow as a workflow, on one member and on three. */
import { assign, fromPromise, setup } from 'xstate';
import { connect, createWorkflow } from '../../../client/index.js';
import { connectOptions } from '../quorate-load/connect-options.js';
import { startQuorate } from '../quorate.js';
import type { Target } from '../tasks.js';
import { measureOrders, type Orders, progress } from './order-flow.js';

/** Its plain actions run after the commit. */
const machine = setup({
  types: { input: {} as string, context: {} as { id: string; items: number } },
  actors: { charge: fromPromise(async () => 'receipt') },
  actions: {
    applied: ({ context }) => progress.emit(`applied ${context.id}`),
    finished: ({ context }) => progress.emit(`finished ${context.id}`),
  },
}).createMachine({
  context: ({ input }) => ({ id: input, items: 0 }),
  initial: 'open',
  states: {
    open: {
      after: { [30 * 86_400_000]: 'expired' },
      on: {
        add: { actions: [assign({ items: ({ context }) => context.items + 1 }), 'applied'] },
        pay: { target: 'charging', actions: 'applied' },
      },
    },
    charging: { invoke: { src: 'charge', onDone: 'paid' } },
    paid: { type: 'final', entry: 'finished' },
    expired: { type: 'final' },
  },
});

/** The callers and the worker each have a connection, and share this process. */
async function measureOn(title: string, target: Target, seconds: number): Promise<string> {
  await using caller = await connect(connectOptions(target));
  await using worker = await connect(connectOptions(target));
  const workflow = createWorkflow(caller, 'orders', machine);
  const orders: Orders = {
    start: (id) => workflow.start(id, id),
    send: (id, type, eventId) => workflow.send(id, { type }, { eventId }),
  };
  const stop = new AbortController();
  const working = createWorkflow(worker, 'orders', machine).work({ signal: stop.signal });
  const measuring = measureOrders(title, orders, seconds).finally(() => stop.abort());
  const [figures] = await Promise.all([measuring, working]);
  return figures;
}

/** Returns the figures as Markdown. */
export async function benchWorkflows(seconds: number): Promise<string> {
  let figures = '';
  for (const nodes of [1, 3]) {
    const cluster = await startQuorate({ nodes, clusterName: 'bench' });
    figures += await measureOn(`Quorate, a cluster of ${nodes}`, cluster.target, seconds).finally(() => cluster.stop());
  }
  return figures;
}
