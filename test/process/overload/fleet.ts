/** Runs a fleet of impatient callers in a process of its own (fleet-main.ts). */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';

/** Each caller sends a plain NATS request and waits for its response. After a failure it pauses for 250 ms. */
export interface Fleet {
  readonly servers: readonly string[];
  readonly cluster_name: string;
  readonly token?: string;
  /** `put` writes the caller's key, `list` reads 200 of the fleet's keys, and `register` keeps its key for 10 s. */
  readonly work: readonly ('put' | 'list' | 'register')[];
  readonly callers: number;
  readonly seconds: number;
  /** The members are not told of it. */
  readonly timeout_ms: number;
  /** After a success. */
  readonly pause_ms: number;
}

export interface FleetResult {
  /** For each second: the requests that succeeded before their callers gave up. */
  readonly served: readonly number[];
  /** The texts of the errors that had no `retry`. */
  readonly final_errors: readonly string[];
}

/** `stop` ends the run before its `seconds` are over. */
export async function runFleet(fleet: Fleet, stop?: AbortSignal): Promise<FleetResult> {
  const words = [join(import.meta.dirname, 'fleet-main.js'), JSON.stringify(fleet)];
  const run = promisify(execFile)(process.execPath, words, { timeout: (fleet.seconds + 60) * 1_000 });
  stop?.addEventListener('abort', () => run.child.stdin?.end());
  return JSON.parse((await run).stdout) as FleetResult;
}
