/** `lease grant | revoke | timetolive | list | keep-alive`. */
import type { Command } from 'commander';
import type {
  GrantResponse,
  KeepAlive,
  KeepAliveResponse,
  LeasesResponse,
  RevokeResponse,
  TimeToLiveResponse,
} from '../../../client/lease-types.js';
import { PLAUSIBLE_TTL_MS } from '../../../client/convert/requests.js';
import { isError } from '../../../common/api/errors.js';
import { readDurationMs } from '../../../server/config/spellings.js';
import { parseInt64, toCount } from '../go-format/numbers.js';
import { quote } from '../go-format/quote.js';
import {
  leaseFields,
  leaseHex,
  leaseJson,
  leaseMessage,
  shownSeconds,
  ttlFields,
  ttlShape,
  wholeSeconds,
} from '../output/format-lease.js';
import type { Output, Printer } from '../output/printer.js';
import { field, headerFields, headerShape, idText } from '../output/response-parts.js';
import { defineCommand, defineGroup } from '../command-context.js';
import type { Run } from '../command-context.js';
import {
  badArguments,
  CommandFailure,
  exitCodes,
  lossWarning,
  SilentFailure,
  usageWithExample,
} from '../command-error.js';
import { boolFlag, refuseZeroTtl, ttlFlag } from '../command-line/flags.js';
import type { Terminal } from '../terminal/terminal.js';

const grantExamples = `Examples:
  quoratectl lease grant 60
  quoratectl put /workers/1 up --lease 326963a02758b527`;

export const leaseCommand = (): Command =>
  defineGroup('lease', 'Manage leases, which make keys expire')
    .addCommand(
      defineCommand('grant', 'Create a lease with a TTL in seconds', grant)
        .usage('<ttl>')
        .summary(grantExamples)
        .addOption(ttlFlag('--ttl-ms', 1, 'TTL in milliseconds, instead of <ttl>')),
    )
    .addCommand(defineCommand('revoke', 'End a lease, and delete its keys', revoke, ['leases']).usage('<lease-id>'))
    .addCommand(
      defineCommand('timetolive', 'Show the time left on a lease', timeToLive, ['leases'])
        .usage('<lease-id>')
        .addOption(boolFlag('--keys', false, "Also list the lease's keys")),
    )
    .addCommand(defineCommand('list', 'List the IDs of all leases', list))
    .addCommand(
      defineCommand('keep-alive', 'Renew a lease until interrupted', keepAlive, ['leases'])
        .usage('<lease-id>')
        .addOption(boolFlag('--once', false, 'Renew once, then exit')),
    );

const grant: Run<{ readonly ttlMs: number | undefined }> = async (context, words, flags) => {
  const given_ms = grantedTtlMs(words, flags.ttlMs);
  if (flags.ttlMs === undefined) refuseZeroTtl('the TTL', given_ms / 1_000);
  else refuseZeroTtl('--ttl-ms', given_ms);
  // The client would take a shorter TTL for seconds. The cluster raises either to its minimum.
  const ttl_ms = Math.max(given_ms, PLAUSIBLE_TTL_MS);
  const { lease } = await context.client();
  await context.print(grantOutput, await failingAs(exitCodes.error, 'failed to grant lease', lease.grant(ttl_ms)));
};

function grantedTtlMs(words: readonly string[], flag_ms: number | undefined): number {
  const [word] = words;
  if (flag_ms !== undefined) {
    if (word !== undefined) throw badArguments('lease grant command takes a TTL argument or --ttl-ms, not both');
    return flag_ms;
  }
  if (word === undefined || words.length > 1) {
    throw usageWithExample('lease grant command needs TTL argument', 'a TTL in seconds', 'lease grant 60');
  }
  try {
    return toCount(parseInt64(word, 10) * 1_000n);
  } catch (error) {
    const ttl_ms = readDurationMs(word);
    if (ttl_ms !== undefined) return Math.ceil(ttl_ms);
    throw badArguments(`bad TTL (${(error as Error).message}); it takes seconds, or a duration such as 1m30s`);
  }
}

const revoke: Run<unknown> = async (context, words) => {
  const id = leaseArgument(words, 'revoke', 'lease revoke command needs 1 argument');
  const { lease } = await context.client();
  const response = await failingAs(exitCodes.error, 'failed to revoke lease', lease.revoke(id));
  await context.print(revokeOutput, { ...response, id });
};

const timeToLive: Run<{ readonly keys: boolean }> = async (context, words, { keys }) => {
  const id = leaseArgument(words, 'timetolive', 'lease timetolive command needs lease ID as argument');
  const { lease } = await context.client();
  const response = await failingAs(exitCodes.badConnection, '', lease.timeToLive(id, { keys }));
  await context.print(timeToLiveOutput, { ...response, withKeys: keys });
};

const list: Run<unknown> = async (context) => {
  const { lease } = await context.client();
  await context.print(listOutput, await failingAs(exitCodes.badConnection, '', lease.list()));
};

const keepAlive: Run<{ readonly once: boolean }> = async (context, words, { once }) => {
  const id = leaseArgument(words, 'keep-alive', 'lease keep-alive command needs lease ID as argument');
  const format = context.format();
  const { lease } = await context.client();
  if (once) {
    const response = await failingAs(exitCodes.badConnection, '', lease.keepAliveOnce(id));
    return context.print(keepAliveOutput, response);
  }
  const print = await context.printer(keepAliveOutput);
  const reason = await untilLost(context.terminal, print, lease.keepAlive(id));
  if (format === 'simple') context.terminal.out(`lease ${leaseHex(id)} expired or revoked.\n`);
  if (isError(reason, 'LeaseNotFound')) return;
  // The renewals have failed, as when NATS is down.
  context.terminal.complain(lossWarning(reason));
  throw new SilentFailure(exitCodes.error);
};

/** Prints each renewal until the lease is lost, and returns why it is. */
async function untilLost(terminal: Terminal, print: Printer<KeepAliveResponse>, kept: KeepAlive): Promise<Error> {
  // Exiting stops the renewals, so a closed output is an error here.
  terminal.exitWhenOutputCloses(exitCodes.io);
  try {
    return await new Promise<Error>((resolve, reject) => {
      kept.onRenewed((response) => {
        if (terminal.isBacklogged()) return;
        try {
          print(response);
          terminal.flush();
        } catch (error) {
          reject(error instanceof Error ? error : new Error(String(error)));
        }
      });
      void kept.lost.then(resolve);
    });
  } finally {
    kept.stop();
  }
}

function leaseArgument(words: readonly string[], command: string, needed: string): bigint {
  const [word] = words;
  if (word === undefined || words.length > 1) {
    throw usageWithExample(needed, 'an ID from lease list', `lease ${command} 326963a02758b527`);
  }
  try {
    return parseInt64(word, 16);
  } catch (error) {
    throw badArguments(`bad lease ID arg (${(error as Error).message}), expecting ID in Hex`);
  }
}

/** etcdctl has a separate exit code for each of these commands, and prefixes some of their errors. */
async function failingAs<T>(exitCode: number, what: string, pending: Promise<T>): Promise<T> {
  try {
    return await pending;
  } catch (error) {
    const { message } = error as Error;
    throw new CommandFailure(exitCode, what === '' ? message : `${what} (${message})`, { cause: error });
  }
}

const grantOutput: Output<GrantResponse> = {
  simple: ({ id, ttlMs }) => [`lease ${leaseHex(id)} granted with TTL(${shownSeconds(ttlMs, ttlMs)}s)`],
  json: (response) => ({ ...leaseJson(response), Error: '' }),
  fields: leaseFields,
  protobuf: (response) => ['LeaseGrantResponse', leaseMessage(response)],
};

const keepAliveOutput: Output<KeepAliveResponse> = {
  simple: ({ id, ttlMs }) => [`lease ${leaseHex(id)} keepalived with TTL(${shownSeconds(ttlMs, ttlMs)})`],
  json: leaseJson,
  fields: leaseFields,
  protobuf: (response) => ['LeaseKeepAliveResponse', leaseMessage(response)],
};

const revokeOutput: Output<RevokeResponse & { readonly id: bigint }> = {
  simple: ({ id }) => [`lease ${leaseHex(id)} revoked`],
  json: ({ header }) => ({ header: headerShape(header) }),
  fields: ({ header }, hex) => headerFields(header, hex),
  protobuf: ({ header }) => ['LeaseRevokeResponse', { header: headerShape(header) }],
};

const timeToLiveOutput: Output<TimeToLiveResponse & { readonly withKeys: boolean }> = {
  simple: (response) => [Buffer.from(timeToLiveText(response, response.withKeys), 'latin1')],
  json: ({ header, id, ttlMs, grantedTtlMs, keys }) => ({
    ...headerShape(header),
    id,
    ...ttlShape('ttl', 'ttl-ms', ttlMs, grantedTtlMs),
    ...ttlShape('granted-ttl', 'granted-ttl-ms', grantedTtlMs, grantedTtlMs),
    keys: keys.length === 0 ? null : keys,
  }),
  fields: ({ grantedTtlMs, keys, ...lease }, hex) => [
    ...leaseFields(lease, hex, grantedTtlMs),
    ...ttlFields('GrantedTTL', grantedTtlMs, grantedTtlMs),
    ...keys.map((key) => field('Key', quote(key))),
  ],
  protobuf: ({ grantedTtlMs, keys, ...lease }) => [
    'LeaseTimeToLiveResponse',
    { ...leaseMessage(lease), grantedTTL: wholeSeconds(grantedTtlMs), keys },
  ],
};

const listOutput: Output<LeasesResponse> = {
  simple: ({ leases }) => [`found ${leases.length} leases`, ...leases.map(leaseHex)],
  json: ({ header, leases }) => ({ ...headerShape(header), leases: leases.map((id) => ({ id })) }),
  fields: ({ header, leases }, hex) => [
    ...headerFields(header, hex),
    ...leases.map((id) => field('ID', idText(id, hex))),
  ],
  protobuf: ({ header, leases }) => [
    'LeaseLeasesResponse',
    { header: headerShape(header), leases: leases.map((ID) => ({ ID })) },
  ],
};

/** In latin-1, so that the bytes of keys pass through unchanged. */
function timeToLiveText({ id, ttlMs, grantedTtlMs, keys }: TimeToLiveResponse, withKeys: boolean): string {
  if (wholeSeconds(ttlMs) === -1) return `lease ${leaseHex(id)} already expired`;
  const [granted, left] = [grantedTtlMs, ttlMs].map((ms) => shownSeconds(ms, grantedTtlMs));
  const attached = withKeys
    ? `, attached keys([${keys.map((key) => Buffer.from(key).toString('latin1')).join(' ')}])`
    : '';
  return `lease ${leaseHex(id)} granted with TTL(${granted}s), remaining(${left}s)${attached}`;
}
