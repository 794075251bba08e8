/** `compaction`: discards the history before a revision. */
import type { Command } from 'commander';
import { CommandFailure, exitCodes, usageWithExample } from '../command-error.js';
import { boolFlag } from '../command-line/flags.js';
import { parseInt64, toCount } from '../go-format/numbers.js';
import { defineCommand } from '../command-context.js';
import type { Run } from '../command-context.js';

interface CompactionFlags {
  readonly physical: boolean;
}

export const compactionCommand = (): Command =>
  defineCommand('compaction', 'Discard the history before a revision', compaction)
    .usage('<revision>')
    .addOption(boolFlag('--physical', false, 'Wait until the old revisions are deleted from storage'));

const compaction: Run<CompactionFlags> = async (context, words, { physical }) => {
  const [word] = words;
  if (word === undefined || words.length > 1) {
    throw usageWithExample('compaction command needs 1 argument', 'the first revision to keep', 'compaction 42');
  }
  const revision = revisionOf(word);
  await (await context.client()).kv.compact(toCount(revision), { physical });
  context.terminal.out(`compacted revision ${revision}\n`);
};

function revisionOf(word: string): bigint {
  try {
    return parseInt64(word, 10);
  } catch (error) {
    throw new CommandFailure(exitCodes.error, `${(error as Error).message}; it takes a revision, such as 42`);
  }
}
