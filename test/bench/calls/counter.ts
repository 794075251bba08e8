/** Counts the calls of JavaScript functions on this thread. V8 counts them exactly, however busy the machine is. */
import { Session } from 'node:inspector/promises';

export interface Counted {
  /** Of the function's file. */
  readonly url: string;
  /** Empty for an anonymous function. */
  readonly name: string;
  readonly calls: number;
}

/**
 * Call it before the code is loaded. Returns a function that takes the counts since it was last called.
 * V8 optimises nothing from now on, so time nothing in this process.
 */
export async function startCounting(): Promise<() => Promise<Counted[]>> {
  const session = new Session();
  session.connect();
  await session.post('Profiler.enable');
  await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false });
  return async () => {
    const { result } = await session.post('Profiler.takePreciseCoverage');
    // Reading the last counts made thousands of calls here.
    const others = result.filter(({ url }) => url !== import.meta.url);
    return others.flatMap(({ url, functions }) =>
      functions.map(({ functionName, ranges }) => ({ url, name: functionName, calls: ranges[0]?.count ?? 0 })),
    );
  };
}

export const sumOf = (counted: readonly Counted[]): number => counted.reduce((sum, { calls }) => sum + calls, 0);
