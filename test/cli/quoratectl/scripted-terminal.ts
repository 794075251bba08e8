/** A terminal whose input is given and whose output is kept. */
import { runChild } from '../../../cli/quoratectl/terminal/child-process.js';
import { createInput, readText } from '../../../cli/quoratectl/terminal/input.js';
import type { Terminal } from '../../../cli/quoratectl/terminal/terminal.js';

export interface ScriptedTerminal extends Terminal {
  readonly stdout: () => Buffer;
  readonly stderr: () => string;
  /** As SIGINT and SIGTERM do. */
  interrupt(signal: 'SIGINT' | 'SIGTERM'): void;
}

export function scriptedTerminal(stdin: string | Buffer = ''): ScriptedTerminal {
  const out: Uint8Array[] = [];
  let complaints = '';
  const interruption = new AbortController();
  const chunks = [Buffer.from(stdin)];
  const notify = (chunk: string | Uint8Array): void =>
    void out.push(typeof chunk === 'string' ? Buffer.from(chunk) : chunk);
  const complain = (text: string): void => void (complaints += text);
  const input = createInput(async () => chunks.shift());
  let showPrompt: (text: string) => void = notify;
  return {
    out: notify,
    complain,
    columns: undefined,
    isBacklogged: () => false,
    isInteractive: () => false,
    exitWhenOutputCloses: () => undefined,
    interruption: () => interruption.signal,
    interrupt: (signal) => interruption.abort(signal),
    run: (child) => runChild(child, { out: notify, complain }),
    flush: () => undefined,
    drain: () => Promise.resolve(),
    ...input,
    promptOnStderr: () => {
      showPrompt = complain;
    },
    readSecret: (prompt) => {
      if (prompt !== '') showPrompt(`${prompt}\n`);
      return readText(input);
    },
    stdout: () => Buffer.concat(out),
    stderr: () => complaints,
  };
}
