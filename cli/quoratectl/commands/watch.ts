/** `watch`: shows what happens to keys, and runs a program at each event. */
import type { Command } from 'commander';
import { fromText } from '../../../common/base/bytes.js';
import { defineCommand } from '../command-context.js';
import type { Run } from '../command-context.js';
import { CommandFailure, exitCodes } from '../command-error.js';
import { boolFlag } from '../command-line/flags.js';
import { targetOf, watchFlags, watchArguments } from './watch-arguments.js';
import type { WatchFlags } from './watch-arguments.js';
import { optionsOf, showWatch } from './watch-run.js';
import { startOf, type WithTime } from './history/revision-flag.js';

const examples = `Examples:
  quoratectl watch /app/ --prefix
  quoratectl watch /app/settings -- ./reload.sh`;

export const watchCommand = (): Command =>
  watchFlags(defineCommand('watch', 'Print changes as they happen, or run a command for each', watch, ['keys', 'keys']))
    .summary(examples)
    .addOption(boolFlag('-i, --interactive', false, 'Read watch and progress requests from standard input'));

const watch: Run<WithTime<WatchFlags> & { readonly interactive: boolean }> = async (context, words, flags) => {
  const target = targetOf(context.environment);
  context.terminal.exitWhenOutputCloses(exitCodes.success);
  if (flags.interactive) return (await import('./watch-interactive.js')).watchInteractively(context, target);
  const named = watchArguments(words, context.dashAt, target);
  const { key, ...options } = optionsOf(named, { ...flags, rev: await startOf(context, flags.rev) }, fromText);
  const client = await context.client();
  await showWatch(context, { key, watcher: client.watch(key, options), program: named.program });
  throw new CommandFailure(exitCodes.interrupted, 'watch is canceled by the server');
};
