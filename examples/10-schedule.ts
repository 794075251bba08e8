/**
 * A scheduled job that runs once per tick among several processes: start three, each with a name, and kill the one that
 * leads. A tick is recorded before its job runs, so it never runs twice. Ticks without a leader are skipped.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { type Exclusive, exclusively, op, QuorateError } from '../client/index.js';
import { connectToCluster, print, untilStopped } from './connecting.js';

const [name = `scheduler-${process.pid}`, every = '1000'] = process.argv.slice(2);
const every_ms = Number(every);
const lastTick = 'examples/schedule/last';
await using client = await connectToCluster();

/** The record is guarded by the lock, because a process that was paused may still believe that it leads. */
async function claim(tick: number, { signal, isOwner }: Exclusive): Promise<boolean> {
  try {
    if (tick <= ((await client.json<number>().get(lastTick, { signal })) ?? 0)) return false;
    const record = op.put(lastTick, String(tick));
    return (await client.kv.txn().if(isOwner()).then(record).commit({ signal })).succeeded;
  } catch (error) {
    if (error instanceof QuorateError && error.code === 'Unavailable') return false;
    throw error;
  }
}

async function lead(exclusive: Exclusive): Promise<void> {
  print(`${name} leads`);
  for (;;) {
    const tick = Math.floor(Date.now() / every_ms);
    if (await claim(tick, exclusive)) print(`${name} runs tick ${tick}`);
    await pause(every_ms - (Date.now() % every_ms), undefined, { signal: exclusive.signal });
  }
}

await exclusively(client, 'examples/schedule/lock', lead, { ttlMs: 3_000, repeat: true, signal: untilStopped() });
print(`${name} stops`);
