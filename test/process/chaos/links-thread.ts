/** The thread of `links.ts`. It answers each order when that is carried out. */
import { parentPort } from 'node:worker_threads';
import { SiteLink } from '../edge/link.js';
import type { Order } from './links.js';

const links = new Map<number, SiteLink>();

async function carryOut(order: Order): Promise<void> {
  const link = links.get(order.port) ?? new SiteLink();
  links.set(order.port, link);
  if (order.type === 'listen') await link.listen(order.port, order.hubPort);
  else if (order.type === 'delay') link.delay_ms = order.delay_ms;
  else if (order.type === 'delay logins') link.login_delay_ms = order.delay_ms;
  else if (order.type === 'narrow') link.narrow(order.mbit);
  else link[order.type]();
}

parentPort?.on('message', (order: Order) => {
  void carryOut(order).then(() => parentPort?.postMessage(order.port));
});
