/** etcdctl commands that run until somebody ends them: what they print is awaited line by line. */
import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { within } from '../../server/process/clock.js';

const patience_ms = 30_000;

const running = new Set<ChildProcess>();
process.once('exit', () => running.forEach((child) => child.kill('SIGKILL')));

export interface Running {
  /** All lines so far, log lines of etcdctl's client left out. */
  readonly lines: readonly string[];
  /** Resolves with the first lines, once there are so many; rejects when it ends before. */
  first(count: number): Promise<readonly string[]>;
  say(text: string): void;
  readonly ended: Promise<void>;
  /** As Ctrl-C does; resolves when it has ended. */
  interrupt(): Promise<void>;
}

export function beginEtcdctl(endpoints: string, ...words: readonly string[]): Running {
  const environment = { ...process.env, ETCDCTL_ENDPOINTS: endpoints };
  const child = spawn('etcdctl', words, { env: environment });
  running.add(child);
  const lines: string[] = [];
  const waiting = new Set<() => void>();
  const wake = () => waiting.forEach((each) => each());
  for (const stream of [child.stdout, child.stderr]) {
    createInterface({ input: stream }).on('line', (line) => {
      if (!line.startsWith('{"level":')) lines.push(line);
      wake();
    });
  }
  const ended = new Promise<void>((resolve) => child.once('close', () => resolve()));
  let isOver = false;
  void ended.then(() => {
    isOver = true;
    running.delete(child);
    wake();
  });
  const enough = (count: number) =>
    new Promise<boolean>((resolve) => {
      const look = () => {
        if (lines.length < count && !isOver) return;
        waiting.delete(look);
        resolve(lines.length >= count);
      };
      waiting.add(look);
      look();
    });
  return {
    lines,
    first: async (count) => {
      if ((await within(patience_ms, enough(count))) === true) return lines.slice(0, count);
      throw new Error(`etcdctl ${words.join(' ')}: ${count} lines are awaited, it said:\n${lines.join('\n')}`);
    },
    ended,
    say: (text) => void child.stdin.write(text),
    interrupt: async () => {
      child.kill('SIGINT');
      if (
        (await within(
          patience_ms,
          ended.then(() => true),
        )) !== true
      )
        child.kill('SIGKILL');
      await ended;
    },
  };
}
