/**
 * Reports to the other members why this member has stopped leading, and logs their reports. A member that is killed
 * loses its events, and a leader that steps down is often killed next.
 */
import { membersOf } from '../../common/api/members.js';
import type { EffectOf, Member, MemberId } from '../../common/raft-types.js';
import { REASONS } from '../../common/reasons.js';
import type { Resignation } from '../../transport/ports/peers.js';
import type { NodePorts } from '../shared/ports.js';
import { nameOf } from '../shared/responses/member-list.js';
import { causeFields, type Departed } from './departures.js';

const resignationOf = (departed: Departed, term: number): Resignation => ({
  term,
  ...causeFields(departed),
  is_orderly: REASONS[departed.reason].isOrderly === true,
});

export class Resignations {
  #status: EffectOf<'reportStatus'> | null = null;
  /** The last resignation. It is sent again once a leader is known, because this member may have been cut off. */
  #unconfirmed: Resignation | null = null;
  #lastLogged = '';

  constructor(
    private readonly ports: Pick<NodePorts, 'peers' | 'logger'>,
    private readonly self: Pick<Member, 'id' | 'name'>,
  ) {}

  statusChanged(status: EffectOf<'reportStatus'>, departed: Departed | null): void {
    this.#status = status;
    if (departed?.leader === this.self.name) {
      this.#unconfirmed = resignationOf(departed, status.term);
    } else if (status.leader === null) return;
    if (this.#unconfirmed === null || status.role === 'removed') return;
    const others = membersOf(status.configuration).filter(({ id, unstarted }) => id !== this.self.id && !unstarted);
    this.ports.peers.sendResignation(
      others.map(({ id }) => id),
      this.#unconfirmed,
    );
    if (status.leader !== null) this.#unconfirmed = null;
  }

  causeFound(departed: Departed): void {
    this.#unconfirmed &&= resignationOf(departed, this.#unconfirmed.term);
  }

  receive(from: MemberId, { term, why, is_orderly, ...cause }: Resignation): void {
    const line = `${from} ${term} ${why}`;
    if (this.#status === null || line === this.#lastLogged) return;
    this.#lastLogged = line;
    const name = nameOf(from, this.#status.configuration);
    this.ports.logger.info('the former leader reported why it stepped down', {
      // Not the code `leader-lost`: alerts count that code, and this member has already logged it if it lost its
      // leader.
      code: is_orderly ? 'leader-handover' : 'leader-resigned',
      why: why.replaceAll(/this (member|one)/g, name),
      ...cause,
      former_leader: name,
      term,
      reported_by: name,
    });
  }
}
