/** The PROGRESS column, which `member list -w table` has only while a member is joining. */
import type { Member } from '../../../../client/types.js';
import type { Rows } from '../../output/table.js';
import { knownName } from '../../cluster/member-names.js';

/** Under load a learner is always a few entries behind. With this share of the log it has arrived, as in etcd. */
const ARRIVED_SHARE = 0.9;

/** `table` has one row for each of `members`, in their order. */
export function withProgress(table: Rows, members: readonly Member[]): Rows {
  if (!members.some(isJoining)) return table;
  return {
    titles: [...table.titles, 'PROGRESS'],
    rows: members.map((member, index) => [...(table.rows[index] ?? []), progressText(member)]),
  };
}

function isJoining({ state, progress }: Member): boolean {
  if (state !== 'learner') return state === 'joining' || state === 'unstarted';
  return progress?.phase !== 'log' || progress.matchIndex < ARRIVED_SHARE * progress.commitIndex;
}

const progressText = (member: Member): string =>
  [phaseText(member), member.replaces ? `replaces ${member.replaces.toString(16)}` : '']
    .filter((part) => part !== '')
    .join(', ');

function phaseText(member: Member): string {
  const { state, progress } = member;
  if (state === 'voter') return '';
  if (state === 'unstarted') return `waiting for ${knownName(member) || 'it'} to start`;
  if (!progress) return 'not known yet';
  const { phase, matchIndex, commitIndex } = progress;
  if (phase === 'silent') return 'not answering';
  if (phase === 'snapshot') return 'fetching a snapshot';
  // A learner may hold entries that are not committed yet.
  return `${Math.min(matchIndex, commitIndex)} of ${commitIndex} log entries`;
}
