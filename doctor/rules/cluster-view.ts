/** What the rules share: the members and their roles, put together from answers that may disagree. */
import type { MemberReport } from '../../common/operations/status.js';
import { quorumSize } from '../../machines/raft/quorum.js';
import type { Examination, Finding, MemberAnswer, Peer } from './examination.js';

export interface Reported extends MemberAnswer {
  readonly name: string;
  readonly report: MemberReport;
}

export interface ClusterView extends Examination {
  /** The answers with the most common cluster id. `strangers` has all other answers. */
  readonly own: readonly MemberAnswer[];
  readonly strangers: readonly MemberAnswer[];
  readonly reports: readonly Reported[];
  /** The member that leads the highest term, if it has answered. */
  readonly leader: MemberAnswer | undefined;
  /** A member leads the highest term or follows a leader in it. That leader need not have answered. */
  readonly has_leader: boolean;
  /** Undefined if there is no leader, or if it has not answered and there is no member list. */
  readonly leader_name: string | undefined;
  /** NATS says that the leader is not connected. */
  readonly is_leader_disconnected: boolean;
  /** A read was answered, or a leader within reach was seen to commit while the read waited. */
  readonly is_serving: boolean;
  /** Includes each member's progress, if the list comes from a report. The leader's report is preferred. */
  readonly members: readonly (Pick<Peer, 'id' | 'name' | 'state'> & Partial<Peer>)[];
  readonly voters: ClusterView['members'];
  readonly quorum: number;
  /** Members that did not answer, or from which the leader receives no messages. */
  readonly absent: ClusterView['members'];
  readonly election_timeout_ms: number;
}

export type Rule = (view: ClusterView) => readonly Finding[];

const USUAL_ELECTION_TIMEOUT_MS = 1_000;
/** A member that answers the caller is still absent after this many election timeouts of silence at the leader. */
const SILENT_TIMEOUTS = 3;

export function viewOf(examination: Examination): ClusterView {
  const { answers } = examination;
  const size = ({ cluster_id }: MemberAnswer): number =>
    answers.filter((other) => other.cluster_id === cluster_id).length;
  const cluster_id = highest(answers, size)?.cluster_id;
  const own = answers.filter((answer) => answer.cluster_id === cluster_id);
  const reports = own.flatMap((answer) => {
    const { status, report } = answer;
    return report === null ? [] : [{ ...answer, name: status.name, report }];
  });
  const term = Math.max(0, ...own.map(({ status }) => status.raft_term));
  const leader = own.find(({ status }) => status.role === 'leader' && status.raft_term === term);
  const best = leader?.report ?? highest(reports, ({ status }) => status.raft_index)?.report;
  const members: ClusterView['members'] = best?.members ?? examination.member_list;
  const voters = members.filter(({ state }) => state === 'voter');
  const election_timeout_ms = best?.election_timeout_ms ?? USUAL_ELECTION_TIMEOUT_MS;
  const follower = own.find(({ status }) => status.raft_term === term && status.leader !== 0n);
  const leader_id = leader?.id ?? follower?.status.leader;
  const leader_name = leader?.status.name ?? members.find(({ id }) => id === leader_id)?.name;
  const is_leader_disconnected = leader_name !== undefined && examination.disconnected.includes(leader_name);
  const isCommitting = leader_id !== undefined && !is_leader_disconnected && examination.has_commits === true;
  // The leader's report overrides what the caller saw, because a busy member may answer the caller late.
  const isAbsent = ({ id, name, state, silent_ms = 0 }: ClusterView['members'][number]): boolean => {
    const hasAnswered = own.some((answer) => answer.id === id);
    if (state === 'unstarted') return false;
    if (id === leader_id) return is_leader_disconnected;
    if (!leader?.report) return !hasAnswered;
    // A new leader has not yet noticed any silence. A joining node does not serve clients yet.
    if (!hasAnswered && state !== 'joining' && examination.disconnected.includes(name)) return true;
    return silent_ms >= (hasAnswered ? SILENT_TIMEOUTS : 1) * election_timeout_ms;
  };
  return {
    ...examination,
    own,
    strangers: answers.filter((answer) => !own.includes(answer)),
    reports,
    leader,
    has_leader: leader_id !== undefined,
    leader_name,
    is_leader_disconnected,
    is_serving: examination.has_read || isCommitting,
    members,
    voters,
    quorum: quorumSize(voters.length),
    absent: members.filter(isAbsent),
    election_timeout_ms,
  };
}

export const absentVoters = ({ absent }: ClusterView): ClusterView['members'] =>
  absent.filter(({ state }) => state === 'voter');

/** How many NATS servers the members that have answered use. Leaf nodes show in no other way. */
export const serversInUse = ({ own }: ClusterView): number =>
  new Set(own.flatMap(({ status: { nats_server } }) => (nats_server ? [nats_server.name || nats_server.address] : [])))
    .size;

export const highest = <T>(items: readonly T[], rank: (item: T) => number): T | undefined =>
  items.reduce<T | undefined>((best, item) => (best === undefined || rank(item) > rank(best) ? item : best), undefined);

type Details = Partial<Pick<Finding, 'members' | 'evidence' | 'remedy'>>;

/** Builds a list of one finding, which a rule can return directly. */
export const finding =
  (severity: Finding['severity']) =>
  (kind: string, what: string, { members = [], evidence = [], remedy = [] }: Details): readonly Finding[] => [
    { kind, severity, what, members, evidence, remedy },
  ];

export const down = finding('down');
export const warning = finding('warning');
export const note = finding('note');

/** Begins a step that destroys data, or cannot be undone. `diagnose` puts these steps last. */
export const DANGER = 'DANGER:';

export const namesOf = (members: readonly { readonly name: string }[]): string[] => members.map(({ name }) => name);

/** The caller has no connection, or is denied a subject. Silence then says nothing about the nodes. */
export const isCallersTrouble = ({ no_connection, denied }: ClusterView): boolean =>
  no_connection !== null || denied.length > 0;
