/** The latest configuration that this member knows to be committed, and the members that have been removed. */
import { findMember, membersOf, removedIds } from '../../common/api/members.js';
import { hex16 } from '../../common/base/bytes.js';
import type { Configuration, Member, MemberId } from '../../common/raft-types.js';
import { stateOf } from '../shared/responses/member-list.js';
import type { MembersContext } from './context.js';

export class CommittedMembers {
  #configuration: Configuration | null = null;
  #removed: ReadonlySet<MemberId> = new Set();

  constructor(private readonly context: Pick<MembersContext, 'ports' | 'self' | 'cluster'>) {}

  /** Null before the first tick. */
  get configuration(): Configuration | null {
    return this.#configuration;
  }

  get removed(): ReadonlySet<MemberId> {
    return this.#removed;
  }

  /** Logs what has changed and notifies the removed members, unless this member is one of them. */
  update(configuration: Configuration, isLeader: boolean): void {
    const { ports, self } = this.context;
    const before = this.#configuration;
    this.#configuration = configuration;
    this.#removed = new Set(removedIds(configuration, ports.log.firstMembers));
    const isFirst = before === null || before.voters.length === 0;
    if (!isFirst && !this.#removed.has(self.member.id)) this.#announce(before, configuration, isLeader);
  }

  #announce(before: Configuration, after: Configuration, isLeader: boolean): void {
    const { ports, cluster } = this.context;
    // A follower may be catching up with changes that were made long ago.
    const code = isLeader && ({ code: 'membership-changed' } as const);
    const log = ({ id, name }: Member, state: string): void =>
      ports.logger.info('membership changed', { ...code, member: name, id: hex16(id), state });
    for (const member of membersOf(before)) {
      if (!this.#removed.has(member.id)) continue;
      log(member, 'removed');
      ports.peers.sendMembership({ type: 'member.removed', cluster, to: member.id });
    }
    for (const member of membersOf(after)) {
      const earlier = findMember(before, member.id);
      const state = stateOf(after, member);
      if (earlier === undefined || stateOf(before, earlier) !== state) log(member, state);
    }
  }
}
