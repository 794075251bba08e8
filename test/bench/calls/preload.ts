/** Loaded into a member before its program. On SIGWINCH, it prints the calls since the last such signal. */
import { isMainThread } from 'node:worker_threads';
import { startCounting, sumOf } from './counter.js';

if (isMainThread) {
  const takeCounts = await startCounting();
  const print = async (): Promise<void> => {
    const calls = sumOf(await takeCounts());
    process.stdout.write(`counted ${calls} calls at ${Math.round(performance.now())} ms\n`);
  };
  process.on('SIGWINCH', () => void print());
}
