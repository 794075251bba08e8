/** The fields by which programs recognise log lines, and which line ends which problem. A code never changes. */
import { isReason } from './reasons.js';

/**
 * - `event`: something that is over once logged. It is not kept as a warning, so it cannot displace a lasting problem.
 * - `passing`: a problem that is common while a member starts or restarts. A `doctor` rule checks whether it persists.
 * - `lasting`: a problem whose log line `doctor` prints while the line is recent.
 */
type LogKind = 'event' | 'passing' | 'lasting';

const LOG_CODES = {
  // A node that starts waits for something.
  'waiting-for-nats': 'passing',
  'waiting-for-members': 'passing',
  'waiting-for-peer-key': 'passing',
  'waiting-to-join': 'passing',
  'cluster-exists': 'passing',
  'restored-beside-cluster': 'passing',
  'restored-states-differ': 'passing',
  'member-lists-differ': 'passing',
  'duplicate-name': 'lasting',
  /** Logged by a joining node: a member has its name. */
  'name-taken': 'passing',
  /** Logged by a member: a new node claims the name of the member in the field `member`. */
  'name-claimed': 'lasting',

  'role-changed': 'event',
  /** Logged by the new leader, and by each member that follows it. */
  'leader-elected': 'event',
  'leader-lost': 'passing',
  /** The member may have lost the end of its log, and waits for the members in the field `waiting_for`. */
  'vote-withheld': 'lasting',
  /** The leader hands over, or was replaced, while it is still reachable. Also its report of a planned change. */
  'leader-handover': 'event',
  /** The former leader's report of the fault that made it step down. The other members log it. */
  'leader-resigned': 'event',
  /** Logged by the leader. */
  'membership-changed': 'event',
  'member-silent': 'passing',
  /** Logged by the member itself. */
  'member-behind': 'passing',
  /** A step by which a member gets entries or a snapshot that it lacks. */
  'catching-up': 'event',
  'caught-up': 'event',

  'event-loop-stalled': 'event',
  /** A profile has begun, which explains the stall that may follow. */
  'cpu-profile': 'event',
  'first-inspection': 'event',
  /** The member has accepted the drill in the field `drill`. A pause or an isolation ends with a `recovered` line. */
  drill: 'passing',
  'lease-expired': 'event',
  /** A client has deleted the key, or revoked the lease, of a lock that another client held. */
  'lock-broken': 'event',
  'watch-compacted': 'event',
  /** Logged at the start: how the node's last process ended. */
  'previous-run': 'event',
  /** A problem has ended. The field `ends` has the code of the line that began it. */
  recovered: 'event',

  'peer-unreachable': 'passing',
  'peer-refused': 'lasting',
  'nats-unreachable': 'passing',
  'nats-reconnected': 'event',
  'nats-refused': 'passing',
  'nats-account-missing': 'lasting',
  'nats-slow-consumer': 'passing',
  'nats-route-congested': 'passing',
  'nats-foreign-subscriber': 'passing',
  'nats-version-old': 'event',
  'certificate-expiring': 'lasting',
  'certificate-expired': 'lasting',

  overloaded: 'passing',
  'requests-expiring': 'passing',
  'slow-request': 'event',
  /** A bug after which the process can go on. */
  'assertion-failed': 'lasting',
  'log-lines-dropped': 'lasting',
  'disk-slow': 'passing',
  /** A single slow sync of the Raft log, on a disk that is usually fast. */
  'slow-sync': 'event',
  'quota-full': 'passing',
  'memory-low': 'passing',
  'memory-full': 'passing',
  'memory-for-watchers-low': 'passing',
  'memory-for-watchers-full': 'passing',
  'replica-cut-off': 'lasting',
  'replica-halted': 'lasting',
} as const satisfies Record<string, LogKind>;

export type LogCode = keyof typeof LOG_CODES;

/** Why a node cannot create a cluster with the other initial members. */
export type BootstrapConflict = Extract<
  LogCode,
  'cluster-exists' | 'restored-beside-cluster' | 'restored-states-differ' | 'member-lists-differ' | 'duplicate-name'
>;

/** A line without a code, or with a code from a later version, counts as a lasting problem. */
export const logKind = (code: string): LogKind =>
  Object.hasOwn(LOG_CODES, code) ? LOG_CODES[code as LogCode] : 'lasting';

/** A problem that comes and goes is logged as `recovered` once it has been absent for this long. */
export const CALM_MS = 5_000;

/** The field `subcode` tells apart lines that share a code, or have none. */
export type Subcode =
  | 'fetching-entries'
  | 'fetching-snapshot'
  | 'snapshot-offered'
  | 'snapshot-received'
  | 'leader-followed'
  | 'link-recovered'
  | 'nats-exited'
  | 'quota-exceeded'
  | 'expensive-request'
  | 'run-killed'
  | 'lock-expired'
  | 'lease-unrenewed';

/** What a line is about: its subcode, the code that it ends, or else its own code. */
export type Topic = LogCode | Subcode;

export interface CodedLine {
  readonly code: string;
  readonly fields?: Readonly<Record<string, string>>;
}

/** A line of a later version may have a topic that this version does not know. */
export const topicOf = ({ code, fields = {} }: CodedLine): Topic =>
  (fields['subcode'] ?? fields['ends'] ?? code) as Topic;

export const isAbout = (line: CodedLine, ...topics: readonly Topic[]): boolean => topics.includes(topicOf(line));

const PUBLIC_FIELDS = [
  /^(\w+_(ms|bytes|index|revision)|index|term|times|waiting|shed|entries_behind|exit_code|ended_at|voters)$/,
  /^(why|op|from|to|role|leader|former_leader|reported_by|member|id|state|link|server|drill|ends|subcode)$/,
];

/** [safety] Whether the field holds only a figure, members' names or Quorate's own words, and no key or client. */
export const isPublicField = ({ name, value }: { readonly name: string; readonly value: string }): boolean =>
  name === 'reason' ? isReason(value) : PUBLIC_FIELDS.some((each) => each.test(name));

const NEW_LEADER = ['leader-elected', 'leader-followed'] as const;

/** The lines that begin a problem or a term, and what ends it besides its `recovered` line and a restart. */
const ENDINGS = new Map<Topic, readonly Topic[]>([
  ['leader-elected', NEW_LEADER],
  ['leader-followed', NEW_LEADER],
  ['leader-lost', NEW_LEADER],
  ['leader-handover', NEW_LEADER],
  ['leader-resigned', NEW_LEADER],
  // A member that follows a leader no longer watches the others.
  ['member-silent', ['leader-followed', 'membership-changed']],
  ['member-behind', ['caught-up', 'snapshot-received']],
  ['fetching-entries', ['caught-up']],
  ['fetching-snapshot', ['caught-up', 'snapshot-received']],
  ['nats-unreachable', []],
  ['vote-withheld', []],
  ['disk-slow', []],
  ['overloaded', []],
  ['requests-expiring', []],
  ['quota-full', []],
  ['memory-full', []],
]);

export const isBeginning = (line: CodedLine): boolean => line.code !== 'recovered' && ENDINGS.has(topicOf(line));

/** Whether `line` ends what `earlier` began. Both are from the log of one member. */
export function isEndOf(line: CodedLine, earlier: CodedLine): boolean {
  const differs = (name: string): boolean => {
    const values = [line.fields?.[name], earlier.fields?.[name]];
    return values.every(Boolean) && values[0] !== values[1];
  };
  if (!isBeginning(earlier) || differs('member') || differs('id')) return false;
  if (line.code === 'previous-run') return true;
  if (line.code === 'recovered') return topicOf(line) === topicOf(earlier);
  if (line.code === 'membership-changed' && line.fields?.['state'] !== 'removed') return false;
  return isAbout(line, ...(ENDINGS.get(topicOf(earlier)) ?? []));
}
