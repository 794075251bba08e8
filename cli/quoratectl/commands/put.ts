/** `put`: a key and its value, which may come from standard input. */
import type { Command } from 'commander';
import type { PutResponse } from '../../../client/types.js';
import { EMPTY, fromText } from '../../../common/base/bytes.js';
import { omitEmpty } from '../go-format/json.js';
import type { JsonObject } from '../go-format/json.js';
import { parseInt64 } from '../go-format/numbers.js';
import { leaseHex } from '../output/format-lease.js';
import type { Output } from '../output/printer.js';
import { field, headerFields, headerShape, pairFields, pairLines, pairShape } from '../output/response-parts.js';
import { defineCommand } from '../command-context.js';
import type { Run, ToBytes } from '../command-context.js';
import { badArguments, wrongWords } from '../command-error.js';
import type { CommandFailure } from '../command-error.js';
import { boolFlag, textFlag, timeFlag } from '../command-line/flags.js';

export interface PutFlags {
  readonly lease: string;
  readonly prevKv: boolean;
  readonly ignoreValue: boolean;
  readonly ignoreLease: boolean;
  /** 0: none. */
  readonly ttlMs: number;
}

const description = `Puts the given key into the store.

When <value> begins with '-', <value> is interpreted as a flag.
Insert '--' for workaround:

$ put <key> -- <value>
$ put -- <key> <value>

If <value> isn't given as a command line argument and '--ignore-value' is not
specified, this command reads the value from standard input. For example,

$ cat file | put <key>

stores the content of the file in <key>.`;

export const putCommand = (): Command =>
  defineCommand('put', 'Puts the given key into the store', put, ['keys'])
    .usage('[options] <key> <value> (<value> can also be given from stdin)')
    .summary(description)
    .addOption(textFlag('--lease', '0', 'lease ID (in hexadecimal) to attach to the key'))
    .addOption(boolFlag('--prev-kv', false, 'return the previous key-value pair before modification'))
    .addOption(boolFlag('--ignore-value', false, 'updates the key using its current value'))
    .addOption(boolFlag('--ignore-lease', false, 'updates the key using its current lease'))
    .addOption(timeFlag('--ttl-ms', 1, 'let the key live so many milliseconds: on a lease of its own'));

const put: Run<PutFlags> = async (context, words, flags) => {
  const missing = words.length === 1 && !flags.ignoreValue;
  const read = missing ? await context.terminal.readAll() : undefined;
  const { key, value, options } = putOperation(words, flags, fromText, read);
  const response = await (await context.client()).kv.put(key, value, options);
  await context.print(putOutput, response);
};

/** `read` is the value from standard input, used if the command line has none. */
export function putOperation(words: readonly string[], flags: PutFlags, toBytes: ToBytes, read: Uint8Array = EMPTY) {
  const [keyWord, valueWord] = words;
  const needed = 'put command needs 1 argument and input from stdin or 2 arguments';
  const noValue = (): CommandFailure => wrongWords(needed, 'a key and its value', 'put foo bar');
  if (keyWord === undefined) throw noValue();
  if (flags.ignoreValue && valueWord !== undefined) {
    throw badArguments("put command needs only 1 argument when 'ignore-value' is set");
  }
  checkTtl(flags);
  if (valueWord === undefined && !flags.ignoreValue && read.length === 0) throw noValue();
  const key = toBytes(keyWord);
  const value = valueWord === undefined ? read : toBytes(valueWord);
  return {
    key,
    value: flags.ignoreValue ? EMPTY : value,
    options: {
      lease: leaseOf(flags.lease),
      prevKv: flags.prevKv,
      ignoreValue: flags.ignoreValue,
      ignoreLease: flags.ignoreLease,
      ...(flags.ttlMs === 0 ? {} : { ttlMs: flags.ttlMs }),
    },
  };
}

function checkTtl({ ttlMs, lease, ignoreLease }: PutFlags): void {
  if (ttlMs < 0) throw badArguments(`--ttl-ms is ${ttlMs}; it must be a number of milliseconds above 0`);
  if (ttlMs > 0 && leaseOf(lease) !== 0n) throw twoLeases('--lease');
  if (ttlMs > 0 && ignoreLease) throw twoLeases('--ignore-lease');
}

const twoLeases = (flag: string): CommandFailure =>
  badArguments(`\`${flag}\` and \`--ttl-ms\` cannot be set at the same time, choose one`);

export function leaseOf(text: string): bigint {
  try {
    return parseInt64(text, 16);
  } catch (error) {
    throw badArguments(`bad lease ID (${(error as Error).message}), expecting ID in Hex`);
  }
}

const shape = ({ header, prevKv, lease }: PutResponse): JsonObject =>
  omitEmpty({ header: headerShape(header), prev_kv: prevKv === undefined ? undefined : pairShape(prevKv), lease });

/** `lease` is the one that --ttl-ms granted. etcd's protobuf message has no field for it. */
export const putOutput = {
  simple: ({ lease, prevKv }, hex) => [
    'OK',
    ...(lease === undefined ? [] : [`lease ${leaseHex(lease)} attached`]),
    ...pairLines(prevKv, hex),
  ],
  json: shape,
  fields: ({ header, lease, prevKv }, hex) => [
    ...headerFields(header, hex),
    ...(lease === undefined ? [] : [field('Lease', lease)]),
    ...(prevKv === undefined ? [] : pairFields('Prev', prevKv, hex)),
  ],
  protobuf: (response) => ['PutResponse', shape(response)],
} satisfies Output<PutResponse>;
