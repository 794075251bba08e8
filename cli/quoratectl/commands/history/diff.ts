/** `diff`: compares a key's values at two revisions. */
import type { Command } from 'commander';
import type { DiffResponse, KeyChange } from '../../../../client/history-types.js';
import { isCompacted } from '../../../../client/history/undo-plan.js';
import type { Client, KeyValue } from '../../../../client/types.js';
import { quote } from '../../go-format/quote.js';
import { leaseHex } from '../../output/format-lease.js';
import type { Output } from '../../output/printer.js';
import { field, headerFields, headerShape, pairFields, pairShape } from '../../output/response-parts.js';
import { defineCommand, type Run } from '../../command-context.js';
import { CommandFailure, exitCodes } from '../../command-error.js';
import { compactedFailure } from './archive-advice.js';
import { keyOf, refuseNegative } from './arguments.js';
import { byteDifference, differenceLines, differenceShape } from './difference.js';
import { revisionFlag, revisionOf } from './revision-flag.js';
import { stampShape, stampWords } from './log-output.js';

interface DiffFlags {
  readonly rev: number | Date;
  readonly to: number | Date;
}

interface Diff extends DiffResponse {
  readonly from: number;
  readonly to: number;
  /** The key's last change up to each of the two revisions. */
  readonly changes: readonly (KeyChange | undefined)[];
}

export const diffCommand = (): Command =>
  defineCommand('diff', "Compare a key's values at two revisions", diff, ['keys'])
    .usage('<key>')
    .summary('JSON is compared by field, text by line, and binary values by byte. --hex always compares bytes.')
    .addOption(revisionFlag('--rev', "Compare from here (default: just before the key's last change up to --to)"))
    .addOption(revisionFlag('--to', 'Compare to here (default: the latest revision)'));

const diff: Run<DiffFlags> = async (context, words, flags) => {
  const key = keyOf('diff', words, '--rev 42 --to 45');
  const rev = await revisionOf(context, flags.rev);
  const to = await revisionOf(context, flags.to);
  refuseNegative({ rev, to });
  const client = await context.client();
  const span = rev > 0 ? { from: rev, to } : await lastChange(client, key, to);
  const response = await client.kv.diff(key, span).catch(async (error: Error) => {
    throw isCompacted(error) ? await compactedFailure(client, key, error.message) : error;
  });
  const { header, before, after } = response;
  const difference = context.globals.hex
    ? byteDifference(before && before.value, after && after.value)
    : response.difference;
  const ends = { from: span.from, to: span.to || header.revision };
  const changes = await Promise.all([ends.from, ends.to].map((revision) => changeAt(client, key, revision)));
  await context.print(diffOutput, { ...response, difference, ...ends, changes });
};

/** The values can be compared even if their changes cannot be listed. */
const changeAt = (client: Client, key: Uint8Array, revision: number): Promise<KeyChange | undefined> =>
  client.kv.history(key, { revision, limit: 1 }).then(
    ({ events }) => events[0],
    () => undefined,
  );

async function lastChange(client: Client, key: Uint8Array, upTo: number): Promise<Pick<Diff, 'from' | 'to'>> {
  const { header, events, compactRevision } = await client.kv.history(key, { revision: upTo, limit: 1 });
  const to = events[0]?.kv.modRevision ?? 0;
  if (to > compactRevision) return { from: to - 1, to };
  const message = `key ${quote(key)} has no change up to revision ${upTo || header.revision}`;
  if (compactRevision <= 0) throw new CommandFailure(exitCodes.error, message);
  throw await compactedFailure(client, key, `${message} that is newer than the compaction at ${compactRevision}`);
}

function titleOf(revision: number, kv: KeyValue | null): string {
  if (kv === null) return `revision ${revision}: the key does not exist`;
  const lease = kv.lease === 0n ? '' : `, lease ${leaseHex(kv.lease)}`;
  return `revision ${revision}: version ${kv.version}${lease}`;
}

const diffOutput: Output<Diff> = {
  simple: ({ from, to, before, after, difference, changes }) => [
    [`--- ${titleOf(from, before)}`, ...stampWords(changes[0])].join(', '),
    [`+++ ${titleOf(to, after)}`, ...stampWords(changes[1])].join(', '),
    ...differenceLines(difference),
  ],
  json: ({ header, from, to, before, after, difference, changes }) => ({
    header: headerShape(header),
    from,
    to,
    before: before && pairShape(before),
    after: after && pairShape(after),
    from_change: changes[0]?.time && stampShape(changes[0]),
    to_change: changes[1]?.time && stampShape(changes[1]),
    difference: differenceShape(difference),
  }),
  fields: ({ header, before, after, difference }, hex) => [
    ...headerFields(header, hex),
    ...(before === null ? [] : pairFields('Prev', before, hex)),
    ...(after === null ? [] : pairFields('', after, hex)),
    field('Difference', `"${difference.kind}"`),
  ],
};
