/**
 * A scheduled job that runs once per tick among several processes: start three, each with a name, and kill the one that
 * leads. A tick is recorded before its job runs, so it never runs twice. Ticks without a leader are skipped.
 */
import { oncePerTick, type Tick } from '../client/index.js';
import { connectToCluster, print, untilStopped } from './connecting.js';

const [name = `scheduler-${process.pid}`, every = '1000'] = process.argv.slice(2);
const everyMs = Number(every);
await using client = await connectToCluster();

const job = ({ startMs }: Tick): void => print(`${name} runs tick ${startMs / everyMs}`);

await oncePerTick(client, 'examples/schedule', job, { everyMs, ttlMs: 3_000, signal: untilStopped() });
print(`${name} stops`);
