/** `quorate up` as a child of a test, with the lines that it prints. */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { hasEnded } from '../../server/process/process-control.js';
import { program } from '../../cli/up/node-process.js';
import { listProcesses } from '../process/support/processes.js';

export interface Up {
  readonly child: ChildProcess;
  readonly printed: readonly string[];
  /** Resolves with the last of so many lines, of those printed already or to come, that fit. */
  line(wanted: RegExp, count?: number): Promise<string>;
}

export const startUp = (...flags: readonly string[]): Up =>
  followUp(spawn(process.execPath, [program, 'up', ...flags], { stdio: ['ignore', 'pipe', 'pipe'] }));

export function followUp(child: ChildProcess & { readonly stdout: Readable; readonly stderr: Readable }): Up {
  const printed: string[] = [];
  const listeners = new Set<() => void>();
  const wake = () => {
    for (const listener of listeners) listener();
    listeners.clear();
  };
  for (const [mark, stream] of [
    ['out', child.stdout],
    ['err', child.stderr],
  ] as const) {
    createInterface({ input: stream }).on('line', (text) => {
      printed.push(`${mark} ${text}`);
      wake();
    });
  }
  child.once('close', wake);
  return {
    child,
    printed,
    line: async (wanted, count = 1) => {
      for (;;) {
        const found = printed.filter((each) => wanted.test(each))[count - 1];
        if (found !== undefined) return found;
        if (hasEnded(child)) throw new Error(`quorate up has ended:\n${printed.join('\n')}`);
        await new Promise<void>((resolve) => listeners.add(resolve));
      }
    },
  };
}

export async function ending({ child }: Up): Promise<{ readonly code: number | null; readonly signal: string | null }> {
  return new Promise((resolve) => child.once('exit', (code, signal) => resolve({ code, signal })));
}

/** The process that has this in its command line. */
export function processWith(text: string): number {
  const found = listProcesses().find(({ command }) => command.includes(text));
  assert.ok(found !== undefined, `no process has ${text}`);
  return found.pid;
}
