/** The handler of each operation that the leader carries out in several steps, and answers when it is done. */
import { invariant } from '../../../common/base/invariant.js';
import type { CoordinationRequest } from '../../../common/operations/lock-types.js';
import type { RoutedTo } from '../../../common/operations/registry.js';
import type { Operation, PendingRequest } from '../../../transport/ports/client-api.js';
import { post, type System } from '../../shared/messages/dispatch.js';
import type { LeadershipTransfers } from '../transfers.js';
import type { MemberOperation } from '../../../machines/members/types.js';

interface Receivers {
  readonly system: System;
  readonly transfers: LeadershipTransfers;
}

/** A handler must ensure that `respond` is called exactly once, within the request's time limit. */
type LeaderHandler<Op extends Operation> = (to: Receivers, pending: PendingRequest<Op>, now_ms: number) => void;

const toCoordination: LeaderHandler<CoordinationRequest['op']> = ({ system }, pending) =>
  post(system, 'coordination', { type: 'coordinate', pending });

const toMembers: LeaderHandler<MemberOperation> = ({ system }, pending) =>
  post(system, 'members', { type: 'command', pending });

const handlers: { readonly [Op in RoutedTo<'delegate' | 'transfer'>]: LeaderHandler<Op> } = {
  'lock.lock': toCoordination,
  'lock.unlock': toCoordination,
  'lock.hold': toCoordination,
  'lock.leave': toCoordination,
  'election.hold': toCoordination,
  'election.leave': toCoordination,
  'kv.register': toCoordination,
  'election.campaign': toCoordination,
  'election.proclaim': toCoordination,
  'election.leader': toCoordination,
  'election.observe': toCoordination,
  'election.resign': toCoordination,
  'cluster.add': toMembers,
  'cluster.remove': toMembers,
  'cluster.promote': toMembers,
  'cluster.update': toMembers,
  'cluster.replace': toMembers,
  'maintenance.moveleader': ({ transfers }, pending, now_ms) => transfers.add(pending, now_ms),
};

export function handleAtLeader(to: Receivers, pending: PendingRequest, now_ms: number): void {
  const { op } = pending.request;
  const handler = (handlers as Partial<Record<Operation, LeaderHandler<Operation>>>)[op];
  invariant(handler !== undefined, 'a delegated operation has a handler', { op });
  handler(to, pending, now_ms);
}
