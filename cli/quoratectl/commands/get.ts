/** `get`: a key or a range of keys. */
import type { Command, Option } from 'commander';
import type { GetOptions, GetResponse, SortOrder, SortTarget } from '../../../client/types.js';
import { fromText, NUL } from '../../../common/base/bytes.js';
import { omitEmpty } from '../go-format/json.js';
import type { JsonObject } from '../go-format/json.js';
import { quoteText } from '../go-format/quote.js';
import type { Output } from '../output/printer.js';
import {
  bytesLine,
  field,
  headerFields,
  headerShape,
  pairFields,
  pairLines,
  pairShape,
} from '../output/response-parts.js';
import { defineCommand } from '../command-context.js';
import type { Run, ToBytes } from '../command-context.js';
import { badArguments, CommandFailure, exitCodes, usageWithExample } from '../command-error.js';
import { boolFlag, choiceFlag, countFlag } from '../command-line/flags.js';
import { takes } from '../../../common/base/suggestions.js';
import { revisionFlag, revisionOf } from './history/revision-flag.js';

export interface GetFlags {
  readonly consistency: string;
  readonly order: string;
  readonly sortBy: string;
  readonly limit: number;
  readonly prefix: boolean;
  readonly fromKey: boolean;
  readonly rev: number | Date;
  readonly keysOnly: boolean;
  readonly countOnly: boolean;
  readonly printValueOnly: boolean;
  readonly minCreateRev: number;
  readonly maxCreateRev: number;
  readonly minModRev: number;
  readonly maxModRev: number;
}

const orderNames = ['ascend', 'descend'];
const targetNames = ['create', 'key', 'modify', 'value', 'version'];

export const consistencyFlag = (): Option =>
  choiceFlag('--consistency', 'l', 'l is linearizable; s is serializable: local and possibly stale', ['l', 's']);

const examples = `Examples:
  quoratectl get /app/color
  quoratectl get /app/ --prefix --keys-only
  quoratectl get /app/color --rev 42`;

export const getCommand = (): Command =>
  defineCommand('get', 'Read a key, a prefix, or the keys up to but excluding range-end', get, ['keys', 'keys'])
    .usage('<key> [range-end]')
    .summary(examples)
    .addOption(consistencyFlag())
    .addOption(choiceFlag('--order', '', 'Sort direction (default: ascend)', orderNames))
    .addOption(choiceFlag('--sort-by', '', 'Field to sort by (default: key)', targetNames))
    .addOption(countFlag('--limit', 'Return at most this many keys (default: all)'))
    .addOption(boolFlag('--prefix', false, 'Read all keys that start with <key>'))
    .addOption(boolFlag('--from-key', false, 'Read <key> and all keys after it in byte order'))
    .addOption(revisionFlag('--rev', 'Read as of a revision, or a time such as 14:05 or "2h ago"'))
    .addOption(boolFlag('--keys-only', false, 'Leave out the values'))
    .addOption(boolFlag('--count-only', false, 'Count the keys instead of returning them (needs -w fields)'))
    .addOption(boolFlag('--print-value-only', false, 'Leave out the keys (needs -w simple)'))
    .addOption(countFlag('--min-create-rev', 'Skip keys created before this revision', 'revision'))
    .addOption(countFlag('--max-create-rev', 'Skip keys created after this revision', 'revision'))
    .addOption(countFlag('--min-mod-rev', 'Skip keys last changed before this revision', 'revision'))
    .addOption(countFlag('--max-mod-rev', 'Skip keys last changed after this revision', 'revision'));

const get: Run<GetFlags> = async (context, words, flags) => {
  const rev = await revisionOf(context, flags.rev);
  const { key, options } = getOperation(words, { ...flags, rev }, fromText);
  const format = context.format();
  const response = await (await context.client()).kv.get(key, options);
  if (flags.countOnly && format !== 'fields') throw badArguments('--count-only is only for `--write-out=fields`');
  if (flags.printValueOnly && format !== 'simple') {
    throw badArguments('print-value-only is only for `--write-out=simple`');
  }
  await context.print(flags.printValueOnly ? valuesOutput : getOutput, response);
};

export const prefixAndFromKey = (): CommandFailure =>
  badArguments('`--prefix` and `--from-key` cannot be set at the same time, choose one');

export function getOperation(words: readonly string[], flags: GetFlags, toBytes: ToBytes) {
  const [keyWord, endWord] = words;
  if (keyWord === undefined) {
    throw usageWithExample(
      'get command needs one argument as key and an optional argument as range_end',
      'a key',
      'get foo',
    );
  }
  if (flags.prefix && flags.fromKey) throw prefixAndFromKey();
  if (flags.keysOnly && flags.countOnly) {
    throw badArguments('`--keys-only` and `--count-only` cannot be set at the same time, choose one');
  }
  if (flags.rev instanceof Date) throw badArguments('in a transaction, --rev takes a revision and not a time');
  const serializable = isSerializable(flags.consistency);
  const range = rangeOf(keyWord, endWord, flags, toBytes);
  const options: GetOptions = {
    ...range.options,
    serializable,
    limit: flags.limit,
    revision: Math.max(flags.rev, 0),
    sortOrder: sortChoice('order', flags.order, orders, orderNames),
    sortTarget: sortChoice('target', flags.sortBy, targets, targetNames),
    keysOnly: flags.keysOnly,
    countOnly: flags.countOnly,
    ...bounds(flags),
  };
  return { key: range.key, options };
}

/** With --prefix or --from-key an empty key means every key. */
export function rangeOf(
  keyWord: string,
  endWord: string | undefined,
  { prefix, fromKey = false }: { readonly prefix: boolean; readonly fromKey?: boolean },
  toBytes: ToBytes,
): { readonly key: Uint8Array; readonly options: Pick<GetOptions, 'prefix' | 'fromKey' | 'rangeEnd'> } {
  const key = toBytes(keyWord);
  if (!prefix && !fromKey) return { key, options: endWord === undefined ? {} : { rangeEnd: toBytes(endWord) } };
  if (endWord !== undefined) {
    throw badArguments('too many arguments, only accept one argument when `--prefix` or `--from-key` is set');
  }
  if (key.length === 0) return { key: NUL, options: { fromKey: true } };
  return { key, options: prefix ? { prefix } : { fromKey } };
}

export function isSerializable(consistency: string): boolean {
  const word = consistency.trim().toLowerCase();
  if (['s', 'serializable'].includes(word)) return true;
  if (['l', 'linearizable'].includes(word)) return false;
  throw new CommandFailure(
    exitCodes.badFeature,
    `unknown consistency flag ${quoteText(consistency)}; it takes l (linearizable) or s (serializable)`,
  );
}

const orders: ReadonlyMap<string, SortOrder> = new Map([
  ['', 'none'],
  ['ASCEND', 'ascend'],
  ['ASC', 'ascend'],
  ['DESCEND', 'descend'],
  ['DESC', 'descend'],
]);

const targets: ReadonlyMap<string, SortTarget> = new Map([
  ['', 'key'],
  ['CREATE', 'create'],
  ['KEY', 'key'],
  ['MOD', 'mod'],
  ['MODIFY', 'mod'],
  ['VALUE', 'value'],
  ['VERSION', 'version'],
]);

function sortChoice<T>(what: string, text: string, choices: ReadonlyMap<string, T>, names: readonly string[]): T {
  const choice = choices.get(text.trim().toUpperCase());
  if (choice !== undefined) return choice;
  throw new CommandFailure(exitCodes.badFeature, `bad sort ${what} ${text}${takes(text, names)}`);
}

function bounds(flags: GetFlags): GetOptions {
  const { minCreateRev, maxCreateRev, minModRev, maxModRev } = flags;
  const check = (name: string, min: number, max: number): void => {
    if (max > 0 && min > max) {
      throw new CommandFailure(exitCodes.badFeature, `getMin${name}Rev(=${min}) > getMax${name}Rev(=${max})`);
    }
  };
  check('Create', minCreateRev, maxCreateRev);
  check('Mod', minModRev, maxModRev);
  return {
    minCreateRevision: Math.max(minCreateRev, 0),
    maxCreateRevision: Math.max(maxCreateRev, 0),
    minModRevision: Math.max(minModRev, 0),
    maxModRevision: Math.max(maxModRev, 0),
  };
}

const shape = ({ header, kvs, more, count }: GetResponse): JsonObject =>
  omitEmpty({ header: headerShape(header), kvs: kvs.map(pairShape), more, count });

export const getOutput = {
  simple: ({ kvs }, hex) => kvs.flatMap((kv) => pairLines(kv, hex)),
  json: shape,
  fields: ({ header, kvs, more, count }, hex) => [
    ...headerFields(header, hex),
    ...kvs.flatMap((kv) => pairFields('', kv, hex)),
    field('More', more),
    field('Count', count),
  ],
  protobuf: (response) => ['RangeResponse', shape(response)],
} satisfies Output<GetResponse>;

const valuesOutput: Output<GetResponse> = { simple: ({ kvs }, hex) => kvs.map(({ value }) => bytesLine(value, hex)) };
