/** A shell on a terminal, into which a test types as people do. */
import { spawnSync } from 'node:child_process';
import { endChild } from '../../../server/process/process-control.js';
import { Program } from '../../support/programs.js';

export interface TypedShell {
  /** Types a command line, and returns all that the terminal shows until it is done. */
  type(keys: string): Promise<string>;
  close(): Promise<void>;
}

/** How each begins without its user's files, and what makes it ready. */
const shells = {
  bash: { begin: 'bash --norc --noprofile -i', completes: 'source <(quoratectl completion bash)' },
  zsh: {
    begin: 'zsh -f -i',
    completes: 'autoload -Uz compinit; compinit -u -D; source <(quoratectl completion zsh)',
  },
  fish: { begin: 'fish --no-config -i', completes: 'quoratectl completion fish | source' },
} as const;

export type ShellName = keyof typeof shells;
export const shellNames = Object.keys(shells) as readonly ShellName[];

/** Undefined where all is there. */
export const whatIsMissing = (shell: ShellName): string | undefined =>
  [shell, 'script'].find((program) => spawnSync(program, ['--version']).error !== undefined);

export async function openShell(shell: ShellName, environment: NodeJS.ProcessEnv): Promise<TypedShell> {
  const { begin, completes } = shells[shell];
  const terminal = new Program('script', ['-qec', begin, '/dev/null'], { wholeEnv: environment });
  let count = 0;
  const type = async (keys: string): Promise<string> => {
    const mark = `typed-${++count}.`;
    const from = terminal.output.length;
    // The quotes keep the mark from being seen before the line has run.
    terminal.child.stdin.write(`${keys}; echo 'typed'-'${count}.'\r`);
    await terminal.until(`${shell} has run ${keys}`, () => terminal.output.includes(mark, from));
    return terminal.output.slice(from);
  };
  await type(completes);
  return { type, close: () => endChild(terminal.child, 10_000) };
}
