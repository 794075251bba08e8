/** Runs the order flow on a server of Temporal. Usage: node main.mjs ADDRESS SECONDS signals|updates */
import { join } from 'node:path';
import { Client, Connection } from '@temporalio/client';
import { NativeConnection, Worker } from '@temporalio/worker';
import { measureOrders, progress } from '../../../dist/test/bench/real-work/order-flow.js';

const SENDERS = {
  signals: (id, type) => workflow.getHandle(id).signal(type),
  async updates(id, type) {
    await workflow.getHandle(id).executeUpdate(type);
    progress.emit(`applied ${id}`);
  },
};

const [address, seconds, kind] = process.argv.slice(2);
if (!(Number(seconds) > 0) || !Object.hasOwn(SENDERS, kind)) {
  throw new Error('give an address, the seconds, and signals or updates, as in 127.0.0.1:7233 8 signals');
}
const { workflow } = new Client({ connection: await Connection.connect({ address }) });
const taskQueue = 'orders';
const worker = await Worker.create({
  connection: await NativeConnection.connect({ address }),
  taskQueue,
  workflowsPath: join(import.meta.dirname, 'order.mjs'),
  activities: { charge: async () => 'receipt' },
  sinks: { progress: { emit: { fn: ({ workflowId }, what) => void progress.emit(`${what} ${workflowId}`) } } },
});
const orders = {
  start: (workflowId) => workflow.start('order', { taskQueue, workflowId }),
  send: SENDERS[kind],
};
console.log(await worker.runUntil(() => measureOrders(`Temporal, ${kind}`, orders, Number(seconds))));
