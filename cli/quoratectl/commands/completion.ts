/** `completion`: scripts that teach a shell to complete command lines of this program. */
import type { Command } from 'commander';
import { CommandFailure, exitCodes } from '../command-error.js';
import { shellNames } from '../completion/candidates.js';
import { defineCommand } from '../command-context.js';
import type { Run } from '../command-context.js';
import { takes } from '../../../common/base/suggestions.js';

const description = `Completes commands, flags, values, keys, leases, members and contexts. In PowerShell it completes
only commands and flags. Add the line for your shell to its startup file:

  ~/.bashrc                    source <(quoratectl completion bash)
  ~/.zshrc, after compinit     source <(quoratectl completion zsh)
  ~/.config/fish/config.fish   quoratectl completion fish | source
  $PROFILE                     quoratectl completion powershell | Out-String | Invoke-Expression`;

export const completionCommand = (): Command =>
  defineCommand('completion', 'Print a shell completion script', completion)
    .usage('<bash|zsh|fish|powershell>')
    .summary(description);

const completion: Run<unknown> = async (context, words) => {
  const [word = ''] = words;
  const refuse = (what: string): CommandFailure =>
    new CommandFailure(exitCodes.error, `${what}${takes(word, shellNames)}`);
  if (words.length !== 1) throw refuse(`accepts 1 arg(s), received ${words.length}`);
  const shell = shellNames.find((known) => known === word);
  if (shell === undefined) throw refuse(`invalid argument "${word}" for "quoratectl completion"`);
  const { scripts } = await import('../completion/scripts.js');
  context.terminal.out(scripts[shell](context.program));
};
