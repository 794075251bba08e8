/** The state of one stream of etcd's Watch service, and the functions that send on it. */
import type { Header } from '../../../common/api/store-types.js';
import type { Streaming } from '../service-types.js';
import type { ClusterWatch } from '../cluster-port.js';
import type { ServiceContext } from '../service-context.js';
import { createTurns, type Turn, type Turns } from './ordered-responses.js';
import type { Hold, WatchMemory } from './watch-memory.js';
import { Resumption } from '../watch-resumption.js';
import { WatchSender, type WatchServer } from './watch-sender.js';

export interface WatcherRecord {
  readonly id: number;
  readonly fragment: boolean;
  watch: ClusterWatch;
  /** The place of its `created` response in the order of responses. */
  readonly turn: Turn;
  begun: boolean;
  /** The large revision whose fragments are arriving. */
  arriving: Hold | null;
  /** The place of its `canceled` response, if it was cancelled before the cluster accepted it. */
  cancelled: Turn | null;
}

/** A placeholder until the cluster has the watcher. */
export const NO_WATCH: ClusterWatch = {
  pause: () => undefined,
  resume: () => undefined,
  requestProgress: () => undefined,
  cancel: () => undefined,
};

export interface Stream {
  readonly context: ServiceContext;
  readonly streaming: Streaming;
  readonly watchers: Map<number, WatcherRecord>;
  /** Cancelled before the cluster accepted them. Their ids are free, and both responses are still to be sent. */
  readonly leaving: Set<WatcherRecord>;
  readonly turns: Turns;
  readonly resumption: Resumption;
  nextId: number;
  /** The highest revision sent. Responses that this server makes itself must not show a lower one. */
  sent_revision: number;
  readonly sender: WatchSender;
  readonly memory: WatchMemory;
  /** The large revisions that are arriving, or being sent. */
  readonly holds: Set<Hold>;
  readonly paused: Set<WatcherRecord>;
  progress: Progress | null;
  /** Progress requests on a stream without watchers, which wait for the store's revision. */
  revisionsAwaited: number;
  /** The client has closed its sending side. */
  finished: boolean;
}

/** A progress request: the watchers that have not reported yet, and the lowest revision reported. */
export interface Progress {
  readonly awaited: Set<WatcherRecord>;
  revision: number;
}

export function newStream(context: ServiceContext, server: WatchServer, streaming: Streaming): Stream {
  const stream: Stream = {
    context,
    streaming,
    watchers: new Map(),
    leaving: new Set(),
    turns: createTurns(),
    resumption: new Resumption(server.clock, streaming),
    nextId: 0,
    sent_revision: 0,
    sender: new WatchSender(server, streaming, () => relieved(stream)),
    memory: server.memory,
    holds: new Set(),
    paused: new Set(),
    progress: null,
    revisionsAwaited: 0,
    finished: false,
  };
  return stream;
}

/** The sender has space again. */
function relieved(stream: Stream): void {
  for (const { watch } of stream.paused) watch.resume();
  stream.paused.clear();
  endIfDone(stream);
}

type ResponseFields = Readonly<Record<string, unknown>>;

/** Sends a response that this server makes itself, with the latest header that it knows. */
export function sendLatest(stream: Stream, fields: ResponseFields): void {
  const { header } = stream.context.latest;
  sendResponse(stream, header, Math.max(header.revision, stream.sent_revision), fields);
}

export function sendResponse(stream: Stream, header: Header, revision: number, fields: ResponseFields): void {
  const { context, sender } = stream;
  stream.sent_revision = Math.max(stream.sent_revision, revision);
  sender.send({ header: context.header(header, revision), ...fields });
}

/** A client that has closed its sending side still receives events. Once nothing more can come, the stream ends. */
export function endIfDone({ finished, watchers, leaving, revisionsAwaited, streaming, sender }: Stream): void {
  if (finished && !sender.isBusy && watchers.size + leaving.size + revisionsAwaited === 0) streaming.end();
}

export function resume(stream: Stream, watcher: WatcherRecord): void {
  if (stream.sender.full || !stream.paused.has(watcher)) return;
  stream.paused.delete(watcher);
  watcher.watch.resume();
}
