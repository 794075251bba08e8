/** `del`: removes a key or a range of keys. */
import type { Command } from 'commander';
import type { DeleteResponse } from '../../../client/types.js';
import { fromText } from '../../../common/base/bytes.js';
import { pause } from '../../../server/system/clock.js';
import { omitEmpty } from '../go-format/json.js';
import type { JsonObject } from '../go-format/json.js';
import { quote } from '../go-format/quote.js';
import type { Output } from '../output/printer.js';
import { field, headerFields, headerShape, pairFields, pairLines, pairShape } from '../output/response-parts.js';
import { defineCommand } from '../command-context.js';
import type { Run, ToBytes } from '../command-context.js';
import { emptyPrefix, usageWithExample } from '../command-error.js';
import { boolFlag } from '../command-line/flags.js';
import type { Terminal } from '../terminal/terminal.js';
import { prefixAndFromKey, rangeOf } from './get.js';

export interface DelFlags {
  readonly prefix: boolean;
  readonly prevKv: boolean;
  readonly fromKey: boolean;
  readonly range: boolean;
}

const examples = `Examples:
  quoratectl del /app/color
  quoratectl del /app/ --prefix`;

export const delCommand = (): Command =>
  defineCommand('del', 'Delete a key, a prefix, or the keys up to but excluding range-end', del, ['keys', 'keys'])
    .usage('<key> [range-end]')
    .summary(examples)
    .addOption(boolFlag('--prefix', false, 'Delete all keys that start with <key>'))
    .addOption(boolFlag('--prev-kv', false, 'Print what was deleted'))
    .addOption(boolFlag('--from-key', false, 'Delete <key> and all keys after it in byte order'))
    .addOption(boolFlag('--range', false, 'Skip the two-second warning before a range is deleted'));

const del: Run<DelFlags> = async (context, words, flags) => {
  const { key, options } = await delOperation(words, flags, fromText, context.terminal);
  const response = await (await context.client()).kv.delete(key, options);
  await context.print(delOutput, response);
};

const WARNING_DELAY_MS = 2_000;

export async function delOperation(words: readonly string[], flags: DelFlags, toBytes: ToBytes, terminal: Terminal) {
  const [keyWord, endWord] = words;
  if (keyWord === undefined || words.length > 2) {
    throw usageWithExample(
      'del command needs one argument as key and an optional argument as range_end',
      'a key',
      'del foo',
    );
  }
  if (flags.prefix && flags.fromKey) throw prefixAndFromKey();
  if (flags.prefix && keyWord === '') throw emptyPrefix('delete');
  const { key, options } = rangeOf(keyWord, endWord, flags, toBytes);
  // A second argument may be meant as a second key, so without --range the user gets time to cancel.
  if (endWord !== undefined && !flags.range) {
    terminal.complain(
      `Warning: Keys between ${quote(key)} and ${quote(toBytes(endWord))} will be deleted. ` +
        'Please interrupt the command within next 2 seconds to cancel. ' +
        'You can provide `--range` flag to avoid the delay.\n',
    );
    await pause(WARNING_DELAY_MS);
  }
  return { key, options: { ...options, prevKv: flags.prevKv } };
}

const shape = ({ header, deleted, prevKvs }: DeleteResponse): JsonObject =>
  omitEmpty({ header: headerShape(header), deleted, prev_kvs: prevKvs.map(pairShape) });

export const delOutput = {
  simple: ({ deleted, prevKvs }, hex) => [String(deleted), ...prevKvs.flatMap((kv) => pairLines(kv, hex))],
  json: shape,
  fields: ({ header, deleted, prevKvs }, hex) => [
    ...headerFields(header, hex),
    field('Deleted', deleted),
    ...prevKvs.flatMap((kv) => pairFields('Prev', kv, hex)),
  ],
  protobuf: (response) => ['DeleteRangeResponse', shape(response)],
} satisfies Output<DeleteResponse>;
