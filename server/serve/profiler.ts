/** V8's CPU profiler, through a session inside this process. No debugger port is opened. */
import type { Profiler } from '../../actors/shared/ports.js';
import { pause } from '../process/clock.js';

/** V8 walks the whole heap for its functions when the profiler starts. This was measured on a slow core. */
const START_MS_PER_MIB = 3;

export const profiler: Profiler = {
  startPause_ms: () => (process.memoryUsage().heapUsed / 2 ** 20) * START_MS_PER_MIB,
  async record(interval_ms, wait) {
    // Some builds of Node.js lack this module.
    const { Session } = await import('node:inspector/promises');
    const session = new Session();
    session.connect();
    try {
      await session.post('Profiler.enable');
      await session.post('Profiler.setSamplingInterval', { interval: Math.round(interval_ms * 1_000) });
      // Responses and heartbeats that are due go out before the loop is blocked.
      await pause(0);
      await session.post('Profiler.start');
      await wait();
      const { profile } = await session.post('Profiler.stop');
      return Buffer.from(JSON.stringify(profile));
    } finally {
      session.disconnect();
    }
  },
};
