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
import { badArguments, usageWithExample } from '../command-error.js';
import type { CommandFailure } from '../command-error.js';
import { boolFlag, refuseZeroTtl, textFlag, ttlFlag } from '../command-line/flags.js';

export interface PutFlags {
  readonly lease: string;
  readonly prevKv: boolean;
  readonly ignoreValue: boolean;
  readonly ignoreLease: boolean;
  readonly ttlMs: number | undefined;
}

const description = `A missing value is read from standard input. Write -- before a value that starts with a dash.

Examples:
  quoratectl put /app/color blue
  quoratectl put /app/settings < settings.json
  quoratectl put /app/offset -- -5`;

export const putCommand = (): Command =>
  defineCommand('put', 'Set the value of a key', put, ['keys'])
    .usage('<key> [value]')
    .summary(description)
    .addOption(textFlag('--lease <id>', '0', 'Delete the key when the lease with this hexadecimal ID ends'))
    .addOption(boolFlag('--prev-kv', false, 'Print the key and its old value'))
    .addOption(boolFlag('--ignore-value', false, 'Keep the existing value, for example to change only the lease'))
    .addOption(boolFlag('--ignore-lease', false, 'Keep the existing lease'))
    .addOption(ttlFlag('--ttl-ms', 1, 'Expire the key after this time, using a new lease'));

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
  const noValue = (): CommandFailure => usageWithExample(needed, 'a key and its value', 'put foo bar');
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
      ...(flags.ttlMs === undefined ? {} : { ttlMs: flags.ttlMs }),
    },
  };
}

function checkTtl({ ttlMs, lease, ignoreLease }: PutFlags): void {
  if (ttlMs === undefined) return;
  refuseZeroTtl('--ttl-ms', ttlMs);
  if (leaseOf(lease) !== 0n) throw twoLeases('--lease');
  if (ignoreLease) throw twoLeases('--ignore-lease');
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
