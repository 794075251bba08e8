/** The actor that streams this member's state to followers, and fetches the leader's for the log writer to install. */
import { fromCallback } from 'xstate';
import type { BriefSummary } from '../../common/api/actor-summaries.js';
import { unreachable } from '../../common/base/invariant.js';
import type { ClusterId, MemberId } from '../../common/raft-types.js';
import { failIn, post, postIfOpen, type System } from '../shared/messages/dispatch.js';
import type { SnapshotMessage } from '../shared/messages/snapshot.js';
import type { NodePorts } from '../shared/ports.js';
import { offerSummary } from '../shared/views/summaries.js';
import { Fetcher } from './fetcher.js';
import { Offers } from './offers.js';

export interface SnapshotInput {
  readonly ports: Pick<NodePorts, 'kv' | 'snapshots' | 'log' | 'peers' | 'clock' | 'random' | 'logger'>;
  readonly cluster: ClusterId;
  readonly cluster_name: string;
}

interface Parts extends SnapshotInput {
  readonly system: System;
  readonly offers: Offers;
  readonly fetcher: Fetcher;
}

export const snapshotActor = fromCallback<SnapshotMessage, SnapshotInput>(({ receive, input, system }) => {
  const offers = new Offers(input.ports, system);
  const fetcher = new Fetcher(input.ports, system);
  const parts: Parts = { ...input, system, offers, fetcher };
  receive((message) => handle(parts, message));
  offerSummary(system, 'snapshot', () => summaryOf(parts));
  return () => {
    fetcher.close();
    offers.close();
  };
});

function summaryOf({ offers, fetcher, ports }: Parts): BriefSummary {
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
}

function handle(parts: Parts, message: SnapshotMessage): void {
  const { offers, fetcher, system } = parts;
  switch (message.type) {
    case 'prepareSnapshot':
      return prepare(parts, message.to);
    case 'prepared':
      return offers.add(message.to, message.source);
    case 'dropSnapshot':
      return offers.drop(message.to);
    case 'pieceRequested':
      offers
        .chunk(message.from, message.id, message.number)
        .then((chunk) => message.answer(chunk), failIn(system, 'snapshot'));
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
}

/** Takes a snapshot of the state, in place of any earlier one for that follower. */
function prepare({ offers, ports, system, cluster, cluster_name }: Parts, to: MemberId): void {
  offers.drop(to);
  ports.kv
    .snapshot(cluster, cluster_name)
    .then((source) => postIfOpen(system, 'snapshot', { type: 'prepared', to, source }), failIn(system, 'snapshot'));
}
