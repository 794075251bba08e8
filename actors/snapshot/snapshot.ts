/** The actor that streams this member's state to followers, and fetches the leader's for the log writer to install. */
import { fromCallback } from 'xstate';
import type { BriefSummary } from '../../common/api/actor-summaries.js';
import { unreachable } from '../../common/base/invariant.js';
import { limits } from '../../common/limits.js';
import type { ClusterId, EffectOf, Index, MemberId } from '../../common/raft-types.js';
import type { SnapshotSource } from '../../store/ports.js';
import { DiskError } from '../../store/errors.js';
import { failIn, post, postIfOpen, type System } from '../shared/messages/dispatch.js';
import type { SnapshotMessage } from '../shared/messages/snapshot.js';
import type { NodePorts } from '../shared/ports.js';
import { paced } from './pace.js';
import { OfferedPieces, offerId, pullAhead } from './chunks.js';
import { offerSummary } from '../shared/views/summaries.js';

export interface SnapshotInput {
  readonly ports: Pick<NodePorts, 'kv' | 'snapshots' | 'log' | 'peers' | 'clock' | 'random' | 'logger'>;
  readonly cluster: ClusterId;
  readonly cluster_name: string;
}

interface SnapshotsState extends SnapshotInput {
  readonly system: System;
  readonly streams: Streams;
  /** The fetch under way, until its snapshot is handed to the log. */
  fetching: Fetch | null;
  /** Resolves when the last fetch has ended. Only one fetch at a time writes to the disk. */
  ended: Promise<void>;
}

/** A snapshot offered to one follower. */
interface Stream {
  readonly to: MemberId;
  readonly pieces: OfferedPieces;
  used_ms: number;
}

type Streams = Map<string, Stream>;

/** A fetch can be given up at any moment, also while it waits for a piece that never comes. */
interface Fetch {
  readonly index: Index;
  /** Ends the wait for the piece that is being pulled. */
  giveUp: () => void;
}

const PULL_TRIES = 5;

export const snapshotActor = fromCallback<SnapshotMessage, SnapshotInput>(({ receive, input, system }) => {
  const state: SnapshotsState = { ...input, system, streams: new Map(), fetching: null, ended: Promise.resolve() };
  receive((message) => handle(state, message));
  offerSummary(system, 'snapshot', () => summaryOf(state));
  return () => {
    state.fetching?.giveUp();
    state.fetching = null;
    closeStreams(state.streams, () => true).catch((error: unknown) => {
      input.ports.logger.warn('failed to close a snapshot stream', { error: String(error) });
    });
  };
});

function summaryOf({ streams, fetching, ports }: SnapshotsState): BriefSummary {
  const sending = streams.size > 0 ? 'sending' : 'idle';
  return {
    state: fetching === null ? sending : 'fetching',
    queued: streams.size + (fetching === null ? 0 : 1),
    facts: {
      'offered to others': streams.size,
      'fetching up to index': fetching?.index ?? 'none',
      'log begins after index': ports.log.start.index,
    },
  };
}

function handle(state: SnapshotsState, message: SnapshotMessage): void {
  switch (message.type) {
    case 'prepareSnapshot':
      return prepare(state, message.to);
    case 'prepared':
      return offer(state, message.to, message.source);
    case 'dropSnapshot':
      return drop(state, (stream) => stream.to === message.to);
    case 'pieceRequested':
      requestedPiece(state.streams, message, state.ports.clock.now_ms()).then(
        (piece) => message.answer(piece),
        failIn(state.system, 'snapshot'),
      );
      return;
    case 'fetchSnapshot':
      return install(state, message);
    case 'abandonSnapshot':
      return abandon(state);
    case 'fetchFailed':
      return post(state.system, 'raft', { type: 'snapshot.failed', index: message.index, reason: message.reason });
    case 'failed':
      throw message.error;
    case 'tick':
      return dropIdle(state, message.now_ms);
    default:
      return unreachable(message);
  }
}

function prepare(state: SnapshotsState, to: MemberId): void {
  drop(state, (stream) => stream.to === to);
  state.ports.kv.snapshot(state.cluster, state.cluster_name).then(
    (source) => {
      postIfOpen(state.system, 'snapshot', { type: 'prepared', to, source });
    },
    failIn(state.system, 'snapshot'),
  );
}

function offer({ ports, streams, system }: SnapshotsState, to: MemberId, source: SnapshotSource): void {
  const id = offerId(ports.random.bytes(8));
  const { mark, size_bytes } = source;
  streams.set(id, { to, pieces: new OfferedPieces(paced(source, to, ports)), used_ms: ports.clock.now_ms() });
  ports.logger.info('snapshot offered', { to, index: mark.index, size_bytes });
  post(system, 'raft', { type: 'snapshot.prepared', to, snapshot: { ...mark, id, size_bytes } });
}

function drop(
  state: SnapshotsState,
  which: (stream: { readonly to: MemberId; readonly used_ms: number }) => boolean,
): void {
  closeStreams(state.streams, which).catch(failIn(state.system, 'snapshot'));
}

function dropIdle(state: SnapshotsState, now_ms: number): void {
  const idle = (stream: { readonly used_ms: number }): boolean => now_ms - stream.used_ms >= limits.snapshot_idle_ms;
  const forgotten = [...state.streams.values()].filter(idle);
  if (forgotten.length === 0) return;
  drop(state, idle);
  for (const { to } of forgotten) post(state.system, 'raft', { type: 'snapshot.dropped', to });
}

function requestedPiece(
  streams: Streams,
  request: { readonly from: MemberId; readonly id: string; readonly number: number },
  now_ms: number,
): Promise<Uint8Array | null> {
  const stream = streams.get(request.id);
  if (stream?.to !== request.from) return Promise.resolve(null);
  stream.used_ms = now_ms;
  return stream.pieces.get(request.number);
}

/** Closes the streams that match. */
async function closeStreams(
  streams: Streams,
  which: (stream: { readonly to: MemberId; readonly used_ms: number }) => boolean,
): Promise<void> {
  const closing = [...streams].filter(([, stream]) => which(stream));
  for (const [id] of closing) streams.delete(id);
  await Promise.all(closing.map(([, { pieces }]) => pieces.close()));
}

function install(state: SnapshotsState, effect: EffectOf<'fetchSnapshot'>): void {
  const { index, size_bytes } = effect.snapshot;
  const fetching: Fetch = { index, giveUp: () => undefined };
  state.ports.logger.info('fetching a snapshot', { from: effect.from, index, size_bytes });
  state.fetching = fetching;
  state.ended = state.ended
    .then(() => fetch(state, effect, fetching))
    .catch((error: unknown) => {
      // [safety] A disk error ends the node and is never retried.
      if (error instanceof DiskError) return failIn(state.system, 'snapshot')(error);
      if (state.fetching !== fetching) return;
      fail(state, fetching, error instanceof Error ? error.message : String(error));
    });
}

/** A snapshot that was fully received is still installed, and Raft is notified as usual. */
function abandon(state: SnapshotsState): void {
  const { fetching } = state;
  if (fetching === null) return;
  fetching.giveUp();
  fail(state, fetching, 'the member that offered it is no longer the leader');
}

function fail(state: SnapshotsState, { index }: Fetch, reason: string): void {
  state.fetching = null;
  state.ports.logger.warn('failed to install a snapshot', { index, reason });
  postIfOpen(state.system, 'snapshot', { type: 'fetchFailed', index, reason });
}

/** [safety] The log makes the snapshot current only after all of it is verified and synced. */
async function fetch(state: SnapshotsState, effect: EffectOf<'fetchSnapshot'>, fetching: Fetch): Promise<void> {
  if (state.fetching !== fetching) return;
  const sink = await state.ports.snapshots.receive();
  const nextPiece = pullAhead(effect.snapshot, (number) => pull(state, effect, number, fetching));
  try {
    for (;;) {
      const piece = await unlessGivenUp(state, fetching, nextPiece);
      if (piece === null) break;
      await sink.add(piece);
    }
    const received = await sink.finish();
    if (state.fetching !== fetching) return;
    state.fetching = null;
    const { index, size_bytes } = effect.snapshot;
    state.ports.logger.info('snapshot received', { index, size_bytes });
    post(state.system, 'log', { type: 'add', items: [{ type: 'install', ...received }] });
  } catch (error) {
    await sink.abort();
    throw error;
  }
}

/** Not a race against one promise for the whole fetch: before Node.js 26, that promise would keep every piece. */
const unlessGivenUp = <T>(state: SnapshotsState, fetching: Fetch, start: () => Promise<T>): Promise<T> =>
  new Promise((resolve, reject) => {
    fetching.giveUp = () => reject(new Error('the snapshot download was abandoned'));
    if (state.fetching === fetching) start().then(resolve, reject);
    else fetching.giveUp();
  });

async function pull(
  state: SnapshotsState,
  effect: EffectOf<'fetchSnapshot'>,
  number: number,
  fetching: Fetch,
): Promise<Uint8Array | null> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await state.ports.peers.pull(effect.from, effect.snapshot, number);
    } catch (error) {
      if (attempt === PULL_TRIES || state.fetching !== fetching) throw error;
    }
  }
}
