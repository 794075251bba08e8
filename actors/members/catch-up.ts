/** Follows the learners: publishes their progress, and starts the next step of each join or replacement. */
import { type CatchUp, findMember, membersOf } from '../../common/api/members.js';
import type { MemberId } from '../../common/raft-types.js';
import { decide } from '../../machines/members/policy.js';
import type { RaftContext } from '../../machines/raft/context.js';
import { activeConfiguration } from '../../machines/raft/membership.js';
import { enqueue } from './changes.js';
import { isResponsive } from '../shared/views/raft.js';
import { type MembersState, recentView } from './state.js';

/** The configuration records what is left to do, so a new leader carries on where the last one stopped. */
export function advanceMembers(state: MembersState, raft: RaftContext): void {
  const configuration = activeConfiguration(raft);
  if (configuration.history === undefined) return;
  for (const { id, name, unstarted, auto_promote, replaces } of membersOf(configuration)) {
    if (unstarted || (!auto_promote && findMember(configuration, replaces) === undefined)) continue;
    const view = recentView(state, raft);
    if (!view.caughtUp.has(id)) continue;
    const intent = { type: 'advance', member: id } as const;
    const decision = decide(view, intent);
    if (!('error' in decision)) enqueue(state, { key: `advance ${id}`, intent, callers: [] });
    else state.warnings.note(`advance ${id}`, [`${name} cannot be promoted yet: ${decision.error.message}`]);
  }
}

/** Only the leader knows how far a learner is, but any member may be asked for the list. */
export function publishProgress(state: MembersState, raft: RaftContext): void {
  for (const { id, unstarted } of activeConfiguration(raft).learners) {
    const known = raft.progress.get(id);
    if (unstarted || known === undefined) continue;
    const source = known.state === 'snapshot' ? 'snapshot' : 'log';
    const phase = isResponsive(raft, known) ? source : 'silent';
    const progress: CatchUp = { phase, match_index: known.matchIndex, commit_index: raft.hardState.commitIndex };
    state.ports.peers.sendMembership({ type: 'learner.progressed', cluster: state.cluster, id, progress });
    noteProgress(state, id, progress);
  }
}

export function noteProgress(state: MembersState, id: MemberId, progress: CatchUp): void {
  const { committed, self } = state;
  const member = committed === null ? undefined : findMember(committed, id);
  const isOwn = id === self.member.id;
  if (member === undefined && !isOwn) return;
  state.catchUp = new Map(state.catchUp).set(id, progress);
  const isJoining = member === undefined || member.auto_promote === true;
  const isBehind = progress.phase !== 'silent' && progress.match_index < progress.commit_index;
  if (!isJoining || !isBehind || (!isOwn && state.serving === null)) return;
  state.progressLog.note(String(id), { member: (member ?? self.member).name, ...progress });
}
