/**
 * Finds the leader of an election, and streams its changes for the Observe method.
 *
 * This election is a service for clients, not Raft's. Each contender has a key under the election's name, and the
 * *leader* is the contender with the oldest key.
 */
import { contenders, holder } from '../../../common/operations/lock-transactions.js';
import type { KeyValue } from '../../../common/api/store-types.js';
import { hasLeaderChanged } from '../../../common/api/election-leader.js';
import { errorOf, isNoMemoryForWatcher, QuorateError } from '../../../common/api/errors.js';
import { defaultWatch } from '../../../common/api/default-requests.js';
import { type Caller, type Streaming, type StreamListener, noopListener } from '../service-types.js';
import { type ServiceContext, resultOf } from '../service-context.js';
import { writePair } from './kv-responses.js';
import { type FieldBytes, toBytes } from '../int64.js';

/** Without memory for a watcher, the leader is read at this interval. */
const POLL_MS = 500;

export interface NameMessage {
  readonly name: FieldBytes;
}

export async function leaderOf(context: ServiceContext, name: Uint8Array, caller: Caller) {
  const answered = await context.request({ op: 'kv.range', body: holder(name) }, caller);
  const { kvs, revision } = resultOf(answered, 'kv.range');
  return { answered, revision, leader: kvs[0] };
}

/** Reads the leader again after every change under the name. As in etcd, intermediate values may be skipped. */
export function observe(context: ServiceContext, streaming: Streaming): StreamListener {
  let over = false;
  let looking = false;
  let again = false;
  let shown: KeyValue | undefined;
  let cancel = (): void => undefined;
  const look = async (name: Uint8Array): Promise<number> => {
    const { answered, leader, revision } = await leaderOf(context, name, streaming);
    if (leader !== undefined && !over && hasLeaderChanged(leader, shown)) {
      shown = leader;
      streaming.send({ header: context.header(answered.header), kv: writePair(leader) });
    }
    return revision;
  };
  const end = (error: unknown): void => {
    if (over) return;
    over = true;
    cancel();
    streaming.end(error instanceof QuorateError ? error : errorOf('WatchCanceled'));
  };
  const lookAgain = async (name: Uint8Array): Promise<void> => {
    again = true;
    if (looking) return;
    looking = true;
    try {
      while (again && !over) {
        again = false;
        await look(name);
      }
    } catch (error) {
      end(error);
    } finally {
      looking = false;
    }
  };
  const followLater = (name: Uint8Array): void => {
    const timer = context.clock.setTimeout(() => void follow(name).catch(end), POLL_MS);
    cancel = () => context.clock.clearTimeout(timer);
  };
  const follow = async (name: Uint8Array): Promise<void> => {
    const revision = await look(name);
    if (over) return;
    const create = {
      ...defaultWatch(contenders(name)),
      start_revision: revision + 1,
      origin: streaming.connection.origin,
    };
    const watch = context.cluster.watch(create, streaming.principal, {
      created: () => undefined,
      fragment: () => undefined,
      dropFragments: () => undefined,
      events: () => void lookAgain(name),
      progress: () => undefined,
      ended: ({ compact_revision, error }) => {
        // After a compaction, read the state again and watch from there.
        if (compact_revision > 0) follow(name).catch(end);
        else if (isNoMemoryForWatcher(error.message)) followLater(name);
        else end(error);
      },
    });
    cancel = () => watch.cancel();
  };
  return {
    ...noopListener,
    received: ({ name }: NameMessage) => void follow(toBytes(name)).catch(end),
    closed: () => {
      over = true;
      cancel();
    },
  };
}
