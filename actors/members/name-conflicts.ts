/**
 * Ends a running member whose cluster must yield its name to another. Claims are signed with the peer key, so only a
 * node that has the key can end a member.
 */
import { hex16 } from '../../common/base/bytes.js';
import { contestsName, type ReasonToYield, reasonToYield } from '../../common/lineage.js';
import { type ClaimMessage, membersOf } from '../../common/api/members.js';
import type { ClusterId, Member } from '../../common/raft-types.js';
import type { RaftContext } from '../../machines/raft/context.js';
import { activeConfiguration } from '../../machines/raft/membership.js';
import { NameInUseError } from '../../transport/ports/peers.js';
import { createLogThrottle } from '../shared/logging/log-throttle.js';
import type { NodePorts, NodeSettings } from '../shared/ports.js';

/** This member's cluster has a successor. Its directory is not marked: it may hold writes that the successor lacks. */
export class ReplacedError extends NameInUseError {}

export function yieldError(reason: ReasonToYield, own: ClusterId, other: ClusterId, from: Member): NameInUseError {
  const ours = `cluster ${hex16(own)}`;
  const theirs = `cluster ${hex16(other)}`;
  const join = 'start this node with --join on an empty directory';
  switch (reason) {
    case 'replaced':
      return new ReplacedError(
        `this member's ${ours} was replaced by ${theirs}, in which ${from.name} runs: ${join}. This directory is ` +
          'left as it is, and may hold writes that the new cluster lacks',
      );
    case 'predecessor leads':
      return new NameInUseError(
        `this member's ${ours} should replace ${theirs}, but ${from.name} reports that the old one has a leader. ` +
          `Stop all members of the old cluster and start this node again; or, to keep the old one, ${join}`,
      );
    case 'younger':
      return new NameInUseError(
        `this node is the only member of ${ours}, and ${from.name} is a member of the older ${theirs} of the same ` +
          `name. If this node belongs there, ${join}; what was written here is not carried over. Otherwise stop ` +
          `${from.name} and start this node again`,
      );
  }
}

/**
 * A leader counts as gained or lost after this many election timeouts. So an ordinary election does not end a working
 * cluster, and old members that reconnect and quickly elect a leader do not end their successor.
 */
const SETTLED_AFTER_TIMEOUTS = 3;
/** Beside a restored cluster, a member stops after this many election timeouts without a leader. */
export const IDLE_AFTER_TIMEOUTS = 10;

export interface NameGuard {
  tick(raft: RaftContext): void;
  /** Tells the members of other clusters that this one has the name. */
  claim(): void;
  /** Throws if this member must stop. */
  receive(from: Member, message: ClaimMessage): void;
}

export function guardName(
  {
    peers,
    clientApi,
    identity,
    clock,
    logger,
  }: Pick<NodePorts, 'peers' | 'clientApi' | 'identity' | 'clock' | 'logger'>,
  { election_ticks }: NodeSettings,
  cluster: ClusterId,
): NameGuard {
  const own = { cluster, lineage: identity.lineage, has_leader: false, lone: false };
  const warnings = createLogThrottle<Record<string, unknown>>(
    clock,
    (fields) => logger.warn('a member of another cluster uses this cluster name', fields),
    { quiet_ms: 60_000, kinds_max: 64 },
  );
  let ticks = 0;
  let unsettled_ticks = 0;
  let leaderless_ticks = 0;
  let contested_ticks = 0;
  const isSuccessor = own.lineage.predecessors.length > 0 || own.lineage.restored === true;
  const claim = (): void => peers.sendMembership({ type: 'name.claimed', ...own, is_answer: false });
  return {
    claim,
    tick(raft) {
      own.lone = membersOf(activeConfiguration(raft)).length === 1;
      unsettled_ticks = (raft.leader !== null) === own.has_leader ? 0 : unsettled_ticks + 1;
      if (unsettled_ticks >= SETTLED_AFTER_TIMEOUTS * election_ticks) {
        own.has_leader = !own.has_leader;
        unsettled_ticks = 0;
      }
      if (raft.leader === null) leaderless_ticks++;
      else if (own.has_leader) leaderless_ticks = 0;
      const contestEnds = contested_ticks === 1;
      if (contested_ticks > 0) contested_ticks--;
      if (contestEnds) {
        clientApi.requireClusterId(false);
        logger.info('the other cluster with this name is gone; accepting all requests again');
      }
      const hasGainedLeader = !own.has_leader && unsettled_ticks === 1;
      // Every conflict that ends a member involves a lone cluster or a successor, so others look only during a contest.
      const isDue = ticks % election_ticks === 0 && (own.lone || isSuccessor || contested_ticks > 0);
      ticks++;
      if (hasGainedLeader || isDue) claim();
    },
    receive(from, other) {
      if (other.cluster === cluster) return;
      const reason = reasonToYield(own, other, leaderless_ticks >= IDLE_AFTER_TIMEOUTS * election_ticks);
      if (reason !== null) throw yieldError(reason, cluster, other.cluster, from);
      if (!other.is_answer) peers.sendMembership({ type: 'name.claimed', ...own, is_answer: true });
      const fields = { member: from.name, its_cluster: hex16(other.cluster), cluster: hex16(cluster) };
      if (!contestsName(own, other)) return warnings.note(from.name, fields);
      if (contested_ticks === 0) {
        // [safety] Otherwise both clusters would apply such a request, and either might answer it.
        clientApi.requireClusterId(true);
        logger.error('two clusters use this name: new clients are rejected until one is stopped', fields);
      }
      contested_ticks = SETTLED_AFTER_TIMEOUTS * election_ticks;
    },
  };
}
