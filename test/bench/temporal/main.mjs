/** Runs the order flow on a server of Temporal. Usage: node main.mjs ADDRESS SECONDS */
import { join } from 'node:path';
import { Client, Connection } from '@temporalio/client';
import { NativeConnection, Worker } from '@temporalio/worker';
import { measureOrders, progress } from '../../../dist/test/bench/real-work/order-flow.js';

const [address, seconds] = process.argv.slice(2);
if (!(Number(seconds) > 0)) throw new Error('give the address of the server and the seconds, as in 127.0.0.1:7233 10');
const taskQueue = 'orders';
const { workflow } = new Client({ connection: await Connection.connect({ address }) });
const worker = await Worker.create({
  connection: await NativeConnection.connect({ address }),
  taskQueue,
  workflowsPath: join(import.meta.dirname, 'order.mjs'),
  activities: { charge: async () => 'receipt' },
  sinks: { progress: { emit: { fn: ({ workflowId }, what) => void progress.emit(`${what} ${workflowId}`) } } },
});
const orders = {
  start: (workflowId) => workflow.start('order', { taskQueue, workflowId }),
  send: (id, type) => workflow.getHandle(id).signal(type),
};
console.log(await worker.runUntil(() => measureOrders('Temporal', orders, Number(seconds))));
