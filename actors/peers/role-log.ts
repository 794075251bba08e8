/** Logs each change of role or of leader, with its term and its cause. */
import type { Cause, EffectOf } from '../../common/raft-types.js';
import { REASONS } from '../../common/reasons.js';
import type { NodePorts } from '../shared/ports.js';
import { nameOf } from '../shared/responses/member-list.js';
import { causeFields, type Departed } from './departures.js';

/** The text for each cause. `by` is the member that brought it about. */
const reasons: Readonly<Record<Cause['why'], (by: string) => string>> = {
  started: () => 'node started',
  electionTimeout: () => 'election timeout',
  noLeader: () => 'no member has a leader',
  leaderGone: () => "the leader's connection closed",
  preVoteWon: () => 'won the pre-vote',
  electionWon: () => 'won the election',
  electionLost: () => 'vote request rejected by a quorum',
  timeoutNow: (by) => `leadership transfer from ${by}`,
  newerTerm: (by) => `newer term from ${by}`,
  leaderDiscovered: (by) => `${by} is the leader of this term`,
  voteGranted: (by) => `voted for ${by}`,
  quorumLost: () => 'no response from a quorum within the election timeout',
  stalled: () => 'a log write or replication stalled, or a NATS connection is down',
  membershipChanged: () => 'membership changed',
  removalCommitted: () => 'removed from the cluster',
};

const reasonOf = ({ cause, configuration }: EffectOf<'reportStatus'>): string =>
  reasons[cause.why](cause.by === null ? '' : nameOf(cause.by, configuration));

export class RoleLog {
  #last: EffectOf<'reportStatus'> | null = null;
  /** Set during a handover: when it counts as failed. */
  #handover_deadline_ms: number | null = null;

  constructor(
    private readonly ports: Pick<NodePorts, 'logger' | 'clock'>,
    private readonly election_ms: number,
  ) {}

  statusChanged(status: EffectOf<'reportStatus'>, departed: Departed | null): void {
    const { logger } = this.ports;
    const { role, leader, term, configuration } = status;
    const before = this.#last ?? { role, leader: null };
    this.#last = status;
    if (departed !== null && role !== 'removed') this.#logDeparture(status, departed, before.role === 'leader');
    if (role !== before.role) {
      logger.info('role changed', { code: 'role-changed', from: before.role, to: role, term, why: reasonOf(status) });
    }
    if (leader !== null || role === 'removed') this.#handover_deadline_ms = null;
    if (leader === null || leader === before.leader) return;
    const voters = configuration.voters.length;
    const fields = { leader: nameOf(leader, configuration), term, code: 'leader-elected', voters } as const;
    if (role === 'leader') logger.info('elected leader', fields);
    else logger.info('following a leader', { ...fields, subcode: 'leader-followed' });
  }

  causeFound(departed: Departed): void {
    const fields = {
      ...causeFields(departed),
      former_leader: departed.leader,
      term: this.#last?.term,
      role: this.#last?.role,
    };
    this.ports.logger.warn('found the cause of the lost quorum', { code: 'leader-lost', ...fields });
  }

  tick(): void {
    if (this.#handover_deadline_ms === null || this.ports.clock.now_ms() < this.#handover_deadline_ms) return;
    this.#handover_deadline_ms = null;
    const fields = { term: this.#last?.term, role: this.#last?.role };
    this.ports.logger.warn('no leader: no successor was elected in time', { code: 'leader-lost', ...fields });
  }

  #logDeparture({ term, role }: EffectOf<'reportStatus'>, departed: Departed, hasLed: boolean): void {
    const { logger, clock } = this.ports;
    const fields = { ...causeFields(departed), former_leader: departed.leader, term, role };
    if (REASONS[departed.reason].isOrderly) {
      this.#handover_deadline_ms = clock.now_ms() + this.election_ms;
      logger.info('the leader is changing', { code: 'leader-handover', ...fields });
    } else {
      const text = hasLed ? 'no leader: this member stepped down' : 'no leader: contact was lost';
      logger.warn(text, { code: 'leader-lost', ...fields });
    }
  }
}
