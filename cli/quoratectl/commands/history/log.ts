/** `log`: lists a key's changes, newest first. */
import type { Command } from 'commander';
import type { Client } from '../../../../client/types.js';
import { diffValues } from '../../../../client/history/diff-values.js';
import type { Difference, HistoryResponse, KeyChange } from '../../../../client/history-types.js';
import { quote } from '../../go-format/quote.js';
import { defineCommand, type Run } from '../../command-context.js';
import { badArguments } from '../../command-error.js';
import { boolFlag, countFlag } from '../../command-line/flags.js';
import { archiveAdvice } from './archive-advice.js';
import { keyOf, refuseNegative } from './arguments.js';
import { byteDifference } from './difference.js';
import { logOutput } from './log-output.js';
import { revisionFlag, revisionOf } from './revision-flag.js';
import { TABLE_ROWS_MAX } from '../../output/printer.js';

interface LogFlags {
  readonly rev: number | Date;
  readonly limit: number;
  readonly diff: boolean;
}

const examples = `Examples:
  quoratectl log /app/color
  quoratectl log /app/settings --diff --limit 5`;

export const logCommand = (): Command =>
  defineCommand('log', "List a key's changes since the last compaction, newest first", log, ['keys'])
    .usage('<key>')
    .summary(examples)
    .addOption(revisionFlag('--rev', 'Start at a revision, or a time such as 14:05 or "2h ago"'))
    .addOption(countFlag('--limit', 'List at most this many changes; 0 lists all').default(20))
    .addOption(boolFlag('--diff', false, 'Show what each change did to the value'));

const log: Run<LogFlags> = async (context, words, { rev: at, limit, diff }) => {
  const key = keyOf('log', words, '--limit 5');
  const rev = await revisionOf(context, at);
  refuseNegative({ rev, limit });
  const format = context.format();
  if (diff && format !== 'simple' && format !== 'json') {
    throw badArguments(`--diff cannot be shown with -w ${format}; it takes -w simple or -w json`);
  }
  const client = await context.client();
  const history = await readPages(client, key, rev, limit);
  if (format === 'table' && history.events.length > TABLE_ROWS_MAX) {
    const advice = `use --limit ${TABLE_ROWS_MAX} or less, or another format`;
    throw badArguments(`${history.events.length} changes are too many for a table; ${advice}`);
  }
  const differences = diff ? await differencesOf(client, key, history, context.globals.hex) : [];
  await context.print(logOutput, { ...history, differences });
  if (format === 'simple' || format === 'table') context.terminal.complain(await noteOf(client, key, history, rev));
};

async function readPages(client: Client, key: Uint8Array, upTo: number, limit: number): Promise<HistoryResponse> {
  let page = await client.kv.history(key, { revision: upTo, limit });
  const { header } = page;
  const events = [...page.events];
  while (page.more && events.length !== limit) {
    page = await client.kv.history(key, { revision: page.nextRevision, limit: Math.max(0, limit - events.length) });
    events.push(...page.events);
  }
  return { ...page, header, events };
}

/** Undefined for a change whose previous value is compacted. */
async function differencesOf(
  client: Client,
  key: Uint8Array,
  { events, more, nextRevision }: HistoryResponse,
  hex: boolean,
): Promise<(Difference | undefined)[]> {
  const compare = hex ? byteDifference : diffValues;
  const [older] = more ? (await client.kv.history(key, { revision: nextRevision, limit: 1 })).events : [];
  return events.map((change, n) => {
    const previous = events[n + 1] ?? older;
    if (previous !== undefined) return compare(valueOf(previous), valueOf(change));
    return change.kv.version === 1 ? compare(null, change.kv.value) : undefined;
  });
}

const valueOf = ({ type, kv }: KeyChange): Uint8Array | null => (type === 'put' ? kv.value : null);

/** Why the list ends here. Empty if it is the key's whole history. */
async function noteOf(client: Client, key: Uint8Array, history: HistoryResponse, upTo: number): Promise<string> {
  const { header, events, more, nextRevision, compactRevision } = history;
  if (more) return `There are older changes: continue with --rev ${nextRevision}, or list all with --limit 0\n`;
  const advice = compactRevision > 0 ? await archiveAdvice(client, key) : undefined;
  if (advice !== undefined) return `The store was compacted at revision ${compactRevision}, but ${advice}\n`;
  const none = `No changes of key ${quote(key)} up to revision ${upTo || header.revision}\n`;
  const cut = `The store was compacted at revision ${compactRevision}: any older changes are gone\n`;
  return (events.length === 0 ? none : '') + (compactRevision > 0 ? cut : '');
}
