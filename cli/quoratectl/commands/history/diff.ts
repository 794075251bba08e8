/** `diff`: compares a key's values at two revisions. */
import type { Command } from 'commander';
import type { DiffResponse } from '../../../../client/history-types.js';
import type { Client, KeyValue } from '../../../../client/types.js';
import { quote } from '../../go-format/quote.js';
import { leaseHex } from '../../output/format-lease.js';
import type { Output } from '../../output/printer.js';
import { field, headerFields, headerShape, pairFields, pairShape } from '../../output/response-parts.js';
import { defineCommand, type Run } from '../../command-context.js';
import { CommandFailure, exitCodes } from '../../command-error.js';
import { countFlag } from '../../command-line/flags.js';
import { keyOf, refuseNegative } from './arguments.js';
import { byteDifference, differenceLines, differenceShape } from './difference.js';

interface DiffFlags {
  readonly rev: number;
  readonly to: number;
}

interface Diff extends DiffResponse {
  readonly from: number;
  readonly to: number;
}

export const diffCommand = (): Command =>
  defineCommand('diff', "Compares a key's values at two revisions", diff, ['keys'])
    .usage('[options] <key>')
    .summary('JSON is compared by field, other text by line, and the rest (with --hex, everything) by byte.')
    .addOption(countFlag('--rev', "revision to compare from (default: just before the key's last change up to --to)"))
    .addOption(countFlag('--to', 'revision to compare to (default: the latest)'));

const diff: Run<DiffFlags> = async (context, words, { rev, to }) => {
  const key = keyOf('diff', words, '--rev 42 --to 45');
  refuseNegative({ rev, to });
  const client = await context.client();
  const span = rev > 0 ? { from: rev, to } : await lastChange(client, key, to);
  const response = await client.kv.diff(key, span);
  const { header, before, after } = response;
  const difference = context.globals.hex
    ? byteDifference(before && before.value, after && after.value)
    : response.difference;
  await context.print(diffOutput, { ...response, difference, from: span.from, to: span.to || header.revision });
};

async function lastChange(client: Client, key: Uint8Array, upTo: number): Promise<Pick<Diff, 'from' | 'to'>> {
  const { header, events, compactRevision } = await client.kv.history(key, { revision: upTo, limit: 1 });
  const to = events[0]?.kv.modRevision ?? 0;
  if (to > compactRevision) return { from: to - 1, to };
  const since = compactRevision > 0 ? ` that is newer than the compaction at ${compactRevision}` : '';
  const message = `key ${quote(key)} has no change up to revision ${upTo || header.revision}${since}`;
  throw new CommandFailure(exitCodes.error, message);
}

function titleOf(revision: number, kv: KeyValue | null): string {
  if (kv === null) return `revision ${revision}: the key does not exist`;
  const lease = kv.lease === 0n ? '' : `, lease ${leaseHex(kv.lease)}`;
  return `revision ${revision}: version ${kv.version}${lease}`;
}

const diffOutput: Output<Diff> = {
  simple: ({ from, to, before, after, difference }) => [
    `--- ${titleOf(from, before)}`,
    `+++ ${titleOf(to, after)}`,
    ...differenceLines(difference),
  ],
  json: ({ header, from, to, before, after, difference }) => ({
    header: headerShape(header),
    from,
    to,
    before: before && pairShape(before),
    after: after && pairShape(after),
    difference: differenceShape(difference),
  }),
  fields: ({ header, before, after, difference }, hex) => [
    ...headerFields(header, hex),
    ...(before === null ? [] : pairFields('Prev', before, hex)),
    ...(after === null ? [] : pairFields('', after, hex)),
    field('Difference', `"${difference.kind}"`),
  ],
};
