/** Why a member loses its leader, or stops leading: the field `reason` of its log lines, and the words for each. */

/** The kinds of reason that a member's report has. `doctor` of 0.11.0 refuses any other word. */
export const DEPARTURES = [
  'unknown',
  'handed over',
  'connection closed',
  'disk stood still',
  'event loop late',
  'lost NATS',
  'lost its quorum',
  'fell silent',
] as const;

interface Meaning {
  readonly kind: (typeof DEPARTURES)[number];
  /** The log's field `why`. `doctor` of 0.11.0 matches these words. */
  readonly why: string;
  /** For an incident. It begins with "it" or "its", which is the former leader. Empty if the reason says nothing. */
  readonly clause: string;
  readonly remedy: string;
  /** Somebody asked for it. */
  readonly isPlanned?: true;
  /** Nothing has failed, as far as the member can tell. */
  readonly isOrderly?: true;
  /** The fault may lie with other members. */
  readonly isShared?: true;
  /** It says what was seen, and not why that happened. */
  readonly isSymptom?: true;
  /** A drill can have this effect. */
  readonly mayBeDrill?: true;
}

const READ_LOG = "Read the old leader's log from that time.";
const FIND_CALLER = 'Find out what stops the leader, or runs `move-leader`.';

/** The first reason of each kind stands for that kind in the report of a member that sends no reason. */
const MEANINGS = {
  'newer-term': {
    kind: 'unknown',
    why: 'another member began a newer term',
    clause: '',
    remedy: READ_LOG,
    isOrderly: true,
    isSymptom: true,
  },
  deposed: {
    kind: 'unknown',
    why: 'the other members began a newer term without this one',
    clause: '',
    remedy: READ_LOG,
    isSymptom: true,
    mayBeDrill: true,
  },
  handover: {
    kind: 'handed over',
    why: 'the leader asked a successor to take over',
    clause: 'it handed over',
    remedy: FIND_CALLER,
    isOrderly: true,
    isSymptom: true,
    mayBeDrill: true,
  },
  stop: {
    kind: 'handed over',
    why: 'this member is stopping',
    clause: 'it was stopped on request',
    remedy: 'Find out what stops the leader.',
    isPlanned: true,
    isOrderly: true,
    mayBeDrill: true,
  },
  move: {
    kind: 'handed over',
    why: 'a client requested it with move-leader',
    clause: 'it was asked to hand over (move-leader)',
    remedy: 'Find out what runs `move-leader`.',
    isPlanned: true,
    isOrderly: true,
  },
  removal: {
    kind: 'handed over',
    why: 'this member is being removed',
    clause: 'it was being removed from the cluster',
    remedy: 'Find out what removes members.',
    isPlanned: true,
    isOrderly: true,
  },
  drill: {
    kind: 'handed over',
    why: 'a drill requested it',
    clause: 'it gave way in a drill',
    remedy: 'Find out who runs drills, or start the members without `--drill`.',
    isPlanned: true,
    isOrderly: true,
    mayBeDrill: true,
  },
  'slow-apply': {
    kind: 'handed over',
    why: 'this member is behind in applying its log',
    clause: 'it was behind in applying its log',
    remedy: "Check the old leader's disk, and look for expensive requests in its log.",
    isOrderly: true,
  },
  'connection-closed': {
    kind: 'connection closed',
    why: "the leader's connection closed: its process or its NATS server exited",
    clause: 'its process or NATS server exited',
    remedy: 'The leader or its NATS server exited. Read both logs from that time.',
  },
  'disk-stalled': {
    kind: 'disk stood still',
    why: "a write to this member's disk took an election timeout",
    clause: 'its disk stalled',
    remedy: 'Move the data directory to a dedicated or faster disk.',
  },
  /** With the field `stalled_ms`. */
  paused: {
    kind: 'event loop late',
    why: 'this member was paused or its event loop was blocked',
    clause: 'it was paused or blocked',
    remedy: 'Give the process more CPU or memory, and check that it is not paused or swapping.',
    mayBeDrill: true,
  },
  'nats-lost': {
    kind: 'lost NATS',
    why: 'this member lost its connection to NATS',
    clause: 'it had lost its connection to NATS',
    remedy: "Check the NATS servers, and the member's connection to them.",
    isShared: true,
  },
  'quorum-lost': {
    kind: 'lost its quorum',
    why: 'no response from a quorum within the election timeout',
    clause: 'it had lost its quorum',
    remedy: 'Check the network between the members, and whether a NATS route was congested.',
    isShared: true,
    mayBeDrill: true,
  },
  'followers-slow': {
    kind: 'lost its quorum',
    why: 'the followers stored no entries for an election timeout: their disks or links are slow',
    clause: 'its followers had slow disks or links',
    remedy: "Check the followers' disks, and the network between the members.",
    isShared: true,
    mayBeDrill: true,
  },
  'store-lost': {
    kind: 'lost its quorum',
    why: 'this member has no store, and only passed on its log',
    clause: 'it had no store, and only passed on its log',
    remedy: "Read the old leader's log to see why it had lost its store.",
  },
  /** With the field `silent_ms`. */
  'leader-silent': {
    kind: 'fell silent',
    why: 'no message from the leader',
    clause: 'it fell silent',
    remedy: 'The leader froze, or lost its network or power. Check its machine.',
    isSymptom: true,
  },
} as const satisfies Record<string, Meaning>;

export type Reason = keyof typeof MEANINGS;

export const REASONS: Readonly<Record<Reason, Meaning>> = MEANINGS;

/** A member of a later version may give a reason that this version does not know. */
export const isReason = (word: string): word is Reason => Object.hasOwn(REASONS, word);

export const reasonOfKind = (kind: Meaning['kind']): Reason =>
  (Object.keys(REASONS) as Reason[]).find((reason) => REASONS[reason].kind === kind) ?? 'newer-term';
