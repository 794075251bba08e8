/**
 * The load on a workflow engine. Each caller starts an order, which sets a timer, and adds three items. It then pays,
 * which cancels the timer and invokes a charge, and waits until the order has finished.
 */
import { EventEmitter, once } from 'node:events';
import { inShort, table } from '../markdown.js';
import { percentiles } from '../measure.js';

export interface Orders {
  start(id: string): Promise<unknown>;
  send(id: string, type: (typeof EVENTS)[number], eventId: string): Promise<unknown>;
}

/** The worker emits `applied ID` for each event that was sent, and then `finished ID`. */
export const progress = new EventEmitter().setMaxListeners(0);

const EVENTS = ['add', 'add', 'add', 'pay'] as const;

/** Returns the time that each event took from its `send` until it was applied. */
async function runOrder(orders: Orders, id: string): Promise<number[]> {
  const finished = once(progress, `finished ${id}`);
  const taken_ms: number[] = [];
  await orders.start(id);
  for (const [at, type] of EVENTS.entries()) {
    const sent_ms = performance.now();
    const applied = once(progress, `applied ${id}`).then(() => taken_ms.push(performance.now() - sent_ms));
    await Promise.all([applied, orders.send(id, type, String(at))]);
  }
  await finished;
  return taken_ms;
}

/** No order begins after `seconds`. The time counts until the last has finished. */
async function runCallers(orders: Orders, callers: number, seconds: number): Promise<string[]> {
  const began_ms = performance.now();
  const taken_ms: number[] = [];
  const runCaller = async (): Promise<void> => {
    while (performance.now() < began_ms + seconds * 1_000)
      taken_ms.push(...(await runOrder(orders, crypto.randomUUID())));
  };
  await Promise.all(Array.from({ length: callers }, runCaller));
  const rate = (1_000 * taken_ms.length) / (performance.now() - began_ms);
  const { p50_us, p99_us } = percentiles(taken_ms);
  return [String(callers), ...[rate, p50_us / 1_000, p99_us / 1_000].map(inShort)];
}

/** Returns the figures as Markdown. */
export async function measureOrders(title: string, orders: Orders, seconds: number): Promise<string> {
  // The warm-up.
  await runCallers(orders, 100, seconds);
  const rows: string[][] = [];
  for (const callers of [1, 10, 100]) rows.push(await runCallers(orders, callers, seconds));
  return `\n${table([`${title}: callers`, 'events a second', 'median, ms', 'p99, ms'], 1, rows)}\n`;
}
