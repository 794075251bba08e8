/** Runs a program that holds no lock. It needs no guard, but should not go on when this process is told to end. */
import type { ChildEnd, ChildRun } from '../terminal/child-process.js';
import type { Terminal } from '../terminal/terminal.js';
import { scan, signalAll } from './process-tree.js';

const running = new Set<number>();

/** Passes the signal on to the running programs and their children, and then ends by it. */
function forward(signal: NodeJS.Signals): void {
  signalAll(scan({ since: 0, known: [...running].map((pid) => [pid, null]) }), signal);
  process.off(signal, forward).kill(process.pid, signal);
}

export async function runForwardingSignals(terminal: Terminal, program: ChildRun): Promise<ChildEnd> {
  if (!process.listeners('SIGTERM').includes(forward)) process.on('SIGTERM', forward).on('SIGHUP', forward);
  let started = 0;
  const onStart = (pid: number): void => {
    started = pid;
    running.add(pid);
  };
  try {
    return await terminal.run({ ...program, onStart });
  } finally {
    running.delete(started);
  }
}
