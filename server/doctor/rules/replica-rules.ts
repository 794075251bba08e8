/** Judges the replicas that have answered. Members keep no list of replicas, so a silent one cannot be missed. */
import type { ReplicaState, ReplicaStatus } from '../../../common/api/replica-status.js';
import { counted, listed } from '../../../common/text/amounts.js';
import { durationText } from '../../../common/text/durations.js';
import { type ClusterView, highest, namesOf, type Rule, warning } from './cluster-view.js';

const BEHIND_MS = 30_000;
const NAMED_MAX = 5;
const REASON_LENGTH_MAX = 600;

export const stateText = (state: ReplicaState): string => (state === 'cutOff' ? 'cut off' : state);

export function ageText({ has_copy, age_ms, new_copy }: ReplicaStatus): string {
  const age = age_ms === null ? 'age unknown' : `heard ${durationText(age_ms)} ago`;
  const text = has_copy ? age : 'no copy yet';
  if (!new_copy) return text;
  const { keys, keys_total, elapsed_ms } = new_copy;
  return `${text}, ${keys} of ${counted(keys_total, 'key')} copied in ${durationText(elapsed_ms)}`;
}

export const reasonText = ({ reason }: ReplicaStatus): string => reason.slice(0, REASON_LENGTH_MAX);

/** Which reads it serves from its copy. */
export function serviceText({ state, serves_reads, age_ms, stale_reads_ms }: ReplicaStatus): string {
  if (!serves_reads) return 'serves no local reads';
  if (state === 'following' || state === 'copying') return 'serves reads';
  const left_ms = stale_reads_ms - (age_ms ?? Infinity);
  return left_ms > 0 ? `serves default reads for another ${durationText(left_ms)}` : 'serves only serializable reads';
}

function subjectOf(replicas: readonly ReplicaStatus[]): string {
  if (replicas.length > NAMED_MAX) return `${replicas.length} replicas are`;
  const names = listed(namesOf(replicas));
  return replicas.length === 1 ? `replica ${names} is` : `replicas ${names} are`;
}

const evidenceOf = (replicas: readonly ReplicaStatus[]): string[] => [
  ...replicas
    .slice(0, NAMED_MAX)
    .flatMap((each) => [
      `${each.name}: revision ${each.revision}, ${ageText(each)}, ${serviceText(each)}`,
      ...(each.reason === '' ? [] : [`${each.name} says: ${reasonText(each)}`]),
    ]),
  ...(replicas.length > NAMED_MAX ? ['quoratectl replica list shows the others'] : []),
];

const halted: Rule = ({ replicas = [] }) => {
  const found = replicas.filter(({ state }) => state === 'halted');
  if (found.length === 0) return [];
  const remedy = [
    'check that the cluster has the right data: it was founded empty, or its data directories were put back',
    'restore the right backup, or a new snapshot if the cluster is right: replicas follow a restored cluster',
  ];
  return [warning('replica-halted', `${subjectOf(found)} halted`, { evidence: evidenceOf(found), remedy })];
};

const cutOff: Rule = ({ replicas = [] }) => {
  const found = replicas.filter(({ state }) => state === 'cutOff');
  if (found.length === 0) return [];
  const remedy = ["check the leaf node's link, the cluster's quorum, and the replica's login, permissions and disk"];
  return [warning('replica-cut-off', `${subjectOf(found)} cut off`, { evidence: evidenceOf(found), remedy })];
};

const isLongCopying = ({ state, new_copy }: ReplicaStatus): boolean =>
  state === 'copying' && (new_copy?.elapsed_ms ?? 0) >= BEHIND_MS;

const copying: Rule = ({ replicas = [] }) => {
  const found = replicas.filter(isLongCopying);
  if (found.length === 0) return [];
  const remedy = ["wait while the count grows; if it does not, see the replica's log, and the limits of its prefixes"];
  return [warning('replica-copying', `${subjectOf(found)} still copying`, { evidence: evidenceOf(found), remedy })];
};

const behind: Rule = ({ replicas = [] }) => {
  const isBehind = ({ state, has_copy, age_ms }: ReplicaStatus): boolean =>
    (state === 'following' || state === 'copying') && has_copy && (age_ms ?? Infinity) >= BEHIND_MS;
  const found = replicas.filter((each) => isBehind(each) && !isLongCopying(each));
  if (found.length === 0) return [];
  const remedy = ['wait while it catches up; if the age grows, give it a faster link or disk, or fewer prefixes'];
  return [warning('replica-behind', `${subjectOf(found)} behind`, { evidence: evidenceOf(found), remedy })];
};

export const replicaRules: readonly Rule[] = [halted, cutOff, copying, behind];

/** The caller may ask replicas, but no member. That is how a replica's site is set up. */
export const isAtSite = ({ replicas = [], answers, denied, has_read }: ClusterView): boolean =>
  replicas.length > 0 && answers.length === 0 && !has_read && denied.length > 0;

/** For a site without findings. */
export const siteVerdict = ({ replicas = [], cluster_name }: ClusterView): string =>
  `${subjectOf(replicas)} connected to ${cluster_name}`;

export const siteFacts = ({ replicas = [] }: ClusterView): readonly string[] => [
  ...evidenceOf(replicas),
  'the members were not examined: this NATS user may ask only replicas',
];

export function replicaFacts({ replicas = [] }: ClusterView): readonly string[] {
  const rank = ({ age_ms }: ReplicaStatus): number => age_ms ?? Infinity;
  const oldest = highest(replicas, rank);
  if (oldest === undefined) return [];
  return [`${counted(replicas.length, 'replica')} answered; furthest behind: ${oldest.name}, ${ageText(oldest)}`];
}
