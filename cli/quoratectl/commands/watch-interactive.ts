/** `watch -i`: each line of standard input begins a watch or asks for progress. */
import { Command } from 'commander';
import type { Watcher } from '../../../client/watch-types.js';
import type { CommandContext } from '../command-context.js';
import { badArguments, CommandFailure, exitCodes } from '../command-error.js';
import { fromLatin1, programWith, readLine, splitWords } from './txn-operation.js';
import { watchFlags, watchArguments } from './watch-arguments.js';
import type { WatchFlags, WatchTarget } from './watch-arguments.js';
import { type BegunWatch, optionsOf, showWatch } from './watch-run.js';
import { startOf, type WithTime } from './history/revision-flag.js';

/** Runs until a program that it ran fails, or until the input ends, which is an error as in etcdctl. */
export async function watchInteractively(context: CommandContext, target: WatchTarget): Promise<void> {
  await context.client();
  /** Each with the end of its output. */
  const watchers = new Map<Watcher, Promise<void>>();
  const { promise: failed, reject: fail } = Promise.withResolvers<never>();
  failed.catch(() => undefined); // handled where the next line is awaited
  try {
    for (;;) {
      const line = await Promise.race([context.terminal.readLine(), failed]);
      if (line === undefined) throw new CommandFailure(exitCodes.invalidInput, 'Error reading watch request line: EOF');
      const begun = await followLine(context, line.replace(/\n$/, ''), target, [...watchers.keys()]);
      if (begun === undefined) continue;
      const shown = showWatch(context, begun)
        .catch(fail)
        .finally(() => watchers.delete(begun.watcher));
      watchers.set(begun.watcher, shown);
    }
  } finally {
    for (const watcher of watchers.keys()) await watcher.cancel();
    await Promise.all(watchers.values());
  }
}

async function followLine(
  context: CommandContext,
  latin1: string,
  target: WatchTarget,
  watchers: readonly Watcher[],
): Promise<BegunWatch | undefined> {
  const line = Buffer.from(latin1, 'latin1').toString();
  const [word, ...words] = splitWords(latin1);
  const refuse = (why: string): undefined =>
    context.terminal.complain(`Invalid command ${line} (${why})\n`) as undefined;
  if (word === undefined) {
    context.terminal.complain(`Invalid command: ${line} (watch and progress supported)\n`);
    return undefined;
  }
  if (word === 'progress') {
    await Promise.all(watchers.map((watcher) => watcher.requestProgress()));
    return undefined;
  }
  if (word !== 'watch') return refuse('only support watch');
  if (words.length === 0 && target.key === '') return refuse('command type or key is not provided');
  const commands = programWith('quoratectl', [watchFlags(new Command('watch'))]);
  const read = readLine(commands, [word, ...words], badArguments);
  if (read.helpWanted) throw badArguments('pflag: help requested');
  const named = watchArguments(read.words, read.dashAt, targetInLatin1(target));
  const flags = read.flags as WithTime<WatchFlags>;
  if (named.rangeEnd !== undefined && flags.prefix) return refuse('`range_end` and `--prefix` are mutually exclusive');
  const { key, ...options } = optionsOf(named, { ...flags, rev: await startOf(context, flags.rev) }, fromLatin1);
  const program = named.program.map((each) => Buffer.from(each, 'latin1').toString());
  return { key, watcher: (await context.client()).watch(key, options), program };
}

const targetInLatin1 = ({ key, rangeEnd }: WatchTarget): WatchTarget => ({
  key: Buffer.from(key).toString('latin1'),
  rangeEnd: Buffer.from(rangeEnd).toString('latin1'),
});
