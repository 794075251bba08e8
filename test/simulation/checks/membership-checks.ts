/** The rules for a membership change, checked on each configuration that a leader appends. */
import { raftNow } from '../../../actors/shared/views/raft.js';
import type { System } from '../../../actors/shared/messages/dispatch.js';
import { findMember, hasVoter, membersOf } from '../../../common/api/members.js';
import type { Configuration, ConfigurationAt, EffectOf, Entry } from '../../../common/raft-types.js';
import { must } from './failure.js';

/** Adds the configurations among applied `entries` that no member has applied before. */
export function noteConfigurations(known: ConfigurationAt[], entries: readonly Entry[]): void {
  for (const entry of entries) {
    if (entry.kind === 'configuration' && entry.index > (known.at(-1)?.index ?? 0)) known.push(entry);
  }
}

export function checkAppended(leader: System, { entries: [entry], hardState }: EffectOf<'persist'>): void {
  if (entry?.kind !== 'configuration') return;
  const raft = raftNow(leader)?.context;
  const before = raft?.configurations.findLast(({ index }) => index < entry.index);
  if (raft === undefined || before === undefined) return;
  const after = entry.configuration;
  const facts = { leader: raft.self, commit: hardState.commitIndex, before, after };
  must(hardState.commitIndex >= before.index, 'one change at a time', facts);
  must(hardState.commitIndex >= raft.noOpIndex, 'a leader commits an entry of its term before any change', facts);
  // Scripts that propose to Raft directly pass the policy by, and write no history.
  if (after.history === undefined) return;
  must(hasVoter(after, raft.self), 'no leader removes itself', facts);
  checkIdentities(before.configuration, after);
  for (const { id } of after.voters.filter((voter) => !hasVoter(before.configuration, voter.id))) {
    must(findMember(before.configuration, id) !== undefined, 'a new member begins as a learner', facts);
    must(
      (raft.progress.get(id)?.matchIndex ?? 0) >= before.index,
      'a learner is promoted once it has caught up',
      facts,
    );
  }
}

function checkIdentities(before: Configuration, after: Configuration): void {
  const facts = { before, after };
  const gone = membersOf(before).flatMap(({ id }) => (findMember(after, id) === undefined ? [id] : []));
  for (const id of [...(before.history?.removed ?? []), ...gone]) {
    const isRemembered = after.history?.removed.includes(id) === true && findMember(after, id) === undefined;
    must(isRemembered, 'a removed member is remembered for ever', facts);
  }
  for (const { id, directory } of membersOf(after)) {
    const earlier = findMember(before, id);
    if (earlier === undefined || earlier.unstarted) continue;
    must(earlier.directory === directory, 'an id belongs to one directory', facts);
  }
}
