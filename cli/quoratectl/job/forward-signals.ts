/** Runs a program that holds no lock, so it needs no guard process. Forwards termination signals to it. */
import { interruption, isCtrlC, receiveSignals } from '../../../server/process/command-signals.js';
import type { ChildEnd, ChildRun } from '../terminal/child-process.js';
import type { Terminal } from '../terminal/terminal.js';
import { type ProcessTree, scan, signalAll } from './process-tree.js';

export async function runForwardingSignals(terminal: Terminal, program: ChildRun): Promise<ChildEnd> {
  const signalled = interruption('at once');
  const tree: ProcessTree = { since: 0, known: [] };
  const forward = (): void => {
    const signal = signalled.reason as NodeJS.Signals;
    if (!isCtrlC() && signal !== 'SIGPIPE') signalAll(scan(tree), signal);
  };
  signalled.addEventListener('abort', forward);
  try {
    return await terminal.run({ ...program, onStart: (pid) => tree.known.push([pid, null]) });
  } finally {
    // The program's exit can be reported before the Ctrl-C that has caused it.
    await receiveSignals();
    signalled.removeEventListener('abort', forward);
  }
}
