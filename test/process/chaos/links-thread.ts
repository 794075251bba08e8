/** The thread of `links.ts`. It answers each order when that is carried out. */
import { parentPort } from 'node:worker_threads';
import { SiteLink } from '../edge/link.js';
import type { Order } from './links.js';

const links = new Map<number, { link: SiteLink; usual_delay_ms: number }>();

async function carryOut(order: Order): Promise<void> {
  if (order.type === 'listen') {
    const link = new SiteLink();
    link.delay_ms = order.round_trip_ms / 2;
    links.set(order.port, { link, usual_delay_ms: link.delay_ms });
    return link.listen(order.port, order.hubPort);
  }
  const found = links.get(order.port);
  if (found === undefined) throw new Error(`no link listens at port ${order.port}`);
  const { link, usual_delay_ms } = found;
  if (order.type === 'delay') link.delay_ms = usual_delay_ms + order.delay_ms;
  else if (order.type === 'delay logins') link.login_delay_ms = order.delay_ms;
  else if (order.type === 'narrow') link.narrow(order.mbit);
  else link[order.type]();
}

parentPort?.on('message', (order: Order) => {
  void carryOut(order).then(() => parentPort?.postMessage(order.port));
});
