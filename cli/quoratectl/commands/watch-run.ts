/** Runs one watch, for `watch` and `watch -i`: its request, its output, and the program that is run at each event. */
import type { ResponseHeader } from '../../../client/types.js';
import type { Watcher, WatchEvent, WatchOptions, WatchResponse } from '../../../client/watch-types.js';
import type { CompactedWatchError } from '../../../client/watch/watcher.js';
import { NUL } from '../../../common/base/bytes.js';
import { losesLeader } from '../cluster/leader-check.js';
import { omitEmpty } from '../go-format/json.js';
import type { Json } from '../go-format/json.js';
import { quote, quoteText } from '../go-format/quote.js';
import { runForwardingSignals } from '../job/forward-signals.js';
import { explanationOf } from '../output/explain-errors.js';
import { errorOf, isAboutRights } from '../../../common/api/errors.js';
import type { Output, Printer } from '../output/printer.js';
import {
  field,
  headerFields,
  headerShape,
  noHeader,
  pairFields,
  pairLines,
  pairShape,
  withoutRevision,
} from '../output/response-parts.js';
import type { CommandContext, ToBytes } from '../command-context.js';
import { badArguments, CommandFailure, exitCodes, SilentFailure } from '../command-error.js';
import { rangeOf } from './get.js';
import type { WatchFlags, WatchArguments } from './watch-arguments.js';

export function optionsOf(
  { key: keyWord, rangeEnd }: WatchArguments,
  flags: WatchFlags,
  toBytes: ToBytes,
): WatchOptions & { readonly key: Uint8Array } {
  if (rangeEnd !== undefined && flags.prefix) throw badArguments('`range_end` and `--prefix` are mutually exclusive');
  const { key, options } = rangeOf(keyWord, rangeEnd, flags, toBytes);
  return {
    key: key.length === 0 ? NUL : key,
    ...options,
    ...(flags.rev === 0 ? {} : { startRevision: flags.rev }),
    prevKv: flags.prevKv,
    progressNotify: flags.progressNotify,
    initialState: flags.initialState,
  };
}

export interface BegunWatch {
  readonly key: Uint8Array;
  readonly watcher: Watcher;
  readonly program: readonly string[];
}

/** Resolves when the watch has ended; rejects when a program that it ran failed. */
export async function showWatch(context: CommandContext, { key, watcher, program }: BegunWatch): Promise<void> {
  const { kv } = await context.client();
  // A variable or a context sets the timeout for all commands, and says nothing about how long to watch.
  const outage_ms_max = context.flagNames.has('command-timeout') ? context.globals.commandTimeout : Infinity;
  let isLeaderless = false;
  void losesLeader(kv, key, watcher, { outage_ms_max, complain: context.terminal.complain }).then((isLost) => {
    isLeaderless = isLost;
    return watcher.cancel();
  });
  const print = await context.printer(output);
  try {
    for await (const response of watcher) {
      show(context, print, response);
      context.terminal.flush();
      // Waiting for the output risks falling behind a compaction, but a program's output must follow its event.
      if (program.length > 0 || context.terminal.isBacklogged()) await context.terminal.drain();
      for (const event of response.events) await runAt(context, response, event, program);
    }
    if (isLeaderless) throw errorOf('NoLeader');
  } catch (error) {
    if (error instanceof CommandFailure) throw error;
    printEnd(context, print, error as Error, await watcher.created.catch(() => undefined));
  } finally {
    await watcher.cancel();
  }
}

function show(
  { terminal }: CommandContext,
  print: Printer<WatchResult>,
  { header, events, initial }: WatchResponse,
): void {
  if (events.length === 0 && !initial) terminal.out(`progress notify: ${header.revision}\n`);
  print({ header, events, initial, canceled: false, compactRevision: 0 });
}

/** As with etcd, the header of the last response has no revision. */
function printEnd(
  { terminal, globals }: CommandContext,
  print: Printer<WatchResult>,
  error: Error & Partial<Pick<CompactedWatchError, 'compactRevision'>>,
  created: ResponseHeader | undefined,
): void {
  const hint = isAboutRights(error) ? explanationOf(error, globals) : '';
  terminal.complain(`watch was canceled (${error.message})${hint}\n`);
  const header = created === undefined ? undefined : withoutRevision(created);
  const { compactRevision = 0 } = error;
  print({ header, events: [], initial: false, canceled: true, compactRevision });
}

/** Runs the program for one event, and waits for it, so that the runs keep the order of the events. */
async function runAt(
  { terminal }: CommandContext,
  { header }: WatchResponse,
  { type, kv }: WatchEvent,
  words: readonly string[],
): Promise<void> {
  if (words.length === 0) return;
  const environment = {
    ETCD_WATCH_REVISION: String(header.revision),
    ETCD_WATCH_EVENT_TYPE: type === 'put' ? '"PUT"' : '"DELETE"',
    ETCD_WATCH_KEY: quote(kv.key),
    ETCD_WATCH_VALUE: quote(kv.value),
  };
  const { error, isTooLarge } = await runForwardingSignals(terminal, { words, environment });
  if (error === '') return;
  terminal.complain(`command [${words.map(quoteText).join(' ')}] error (${error})\n`);
  // A new watch would get past an event that is too large for the program. Scripts restart their watch at
  // `interrupted`.
  throw new SilentFailure(isTooLarge ? exitCodes.interrupted : exitCodes.error);
}

/** A response of a watch, or how the watch ended. */
interface WatchResult {
  /** Undefined if the watch was rejected before a member responded. */
  readonly header: ResponseHeader | undefined;
  readonly events: readonly WatchEvent[];
  readonly initial: boolean;
  readonly canceled: boolean;
  /** 0 unless the watch ended because its revisions were compacted. */
  readonly compactRevision: number;
}

const output: Output<WatchResult> = {
  simple: ({ events }, hex) =>
    events.flatMap(({ type, kv, prevKv }) => [type.toUpperCase(), ...pairLines(prevKv, hex), ...pairLines(kv, hex)]),
  json: (result) => watchShape(result),
  fields: ({ header = noHeader, events }, hex) => [
    ...headerFields(header, hex),
    ...events.flatMap((event) => eventFields(event, hex)),
  ],
  protobuf: ({ header = noHeader, events, canceled, compactRevision }) => [
    'WatchResponse',
    { header: headerShape(header), canceled, compact_revision: compactRevision, events: events.map(eventShape) },
  ],
};

/** etcdctl prints an untagged Go struct here, so the fields have Go's names, and empty fields are included. */
const watchShape = ({ header, events, initial, canceled, compactRevision }: WatchResult): Json => ({
  Header: headerShape(header ?? noHeader),
  Events: header === undefined ? null : events.map(eventShape),
  CompactRevision: compactRevision,
  Canceled: canceled,
  Created: false,
  ...(initial ? { Initial: true } : {}),
});

const eventShape = ({ type, kv, prevKv }: WatchEvent): Json =>
  omitEmpty({
    type: type === 'delete' ? 1 : 0,
    kv: pairShape(kv),
    prev_kv: prevKv === undefined ? undefined : pairShape(prevKv),
  });

const eventFields = ({ type, kv, prevKv }: WatchEvent, hex: boolean): string[] => [
  field('Type', type === 'put' ? 'PUT' : 'DELETE'),
  ...(prevKv === undefined ? [] : pairFields('Prev', prevKv, hex)),
  ...pairFields('', kv, hex),
];
