/** The actor that streams this member's state to followers, and fetches the leader's for the log writer to install. */
import { fromCallback } from 'xstate';
import { unreachable } from '../../common/base/invariant.js';
import type { ClusterId, MemberId } from '../../common/raft-types.js';
import { failIn, post, postIfOpen } from '../shared/messages/dispatch.js';
import type { SnapshotMessage } from '../shared/messages/snapshot.js';
import type { NodePorts, NodeSettings } from '../shared/ports.js';
import { offerSummary } from '../shared/views/summaries.js';
import { Fetcher } from './fetcher.js';
import { Offers } from './offers.js';

export interface SnapshotInput {
  readonly ports: Pick<NodePorts, 'kv' | 'snapshots' | 'log' | 'peers' | 'clock' | 'random' | 'logger'>;
  readonly cluster: ClusterId;
  readonly settings: Pick<NodeSettings, 'cluster_name'>;
}

export const snapshotActor = fromCallback<SnapshotMessage, SnapshotInput>(({ receive, input, system }) => {
  const { ports, cluster, settings } = input;
  const offers = new Offers(ports, system);
  const fetcher = new Fetcher(ports, system);
  const fail = failIn(system, 'snapshot');

  /** Takes a snapshot of the state, in place of any earlier one for that follower. */
  const prepare = (to: MemberId): void => {
    offers.drop(to);
    ports.kv
      .snapshot(cluster, settings.cluster_name)
      .then((source) => postIfOpen(system, 'snapshot', { type: 'prepared', to, source }), fail);
  };

  receive((message) => {
    switch (message.type) {
      case 'prepareSnapshot':
        return prepare(message.to);
      case 'prepared':
        return offers.add(message.to, message.source);
      case 'dropSnapshot':
        return offers.drop(message.to);
      case 'pieceRequested':
        offers.chunk(message.from, message.id, message.number).then((chunk) => message.answer(chunk), fail);
        return;
      case 'fetchSnapshot':
        return fetcher.start(message);
      case 'abandonSnapshot':
        return fetcher.abandon();
      case 'fetchFailed':
        return post(system, 'raft', { type: 'snapshot.failed', index: message.index, reason: message.reason });
      case 'failed':
        throw message.error;
      case 'tick':
        return offers.dropIdle(message.now_ms);
      default:
        return unreachable(message);
    }
  });

  offerSummary(system, 'snapshot', () => {
    const isFetching = fetcher.index !== null;
    const sending = offers.size > 0 ? 'sending' : 'idle';
    return {
      state: isFetching ? 'fetching' : sending,
      queued: offers.size + (isFetching ? 1 : 0),
      facts: {
        'offered to others': offers.size,
        'fetching up to index': fetcher.index ?? 'none',
        'log begins after index': ports.log.start.index,
      },
    };
  });

  return () => {
    fetcher.close();
    offers.close();
  };
});
