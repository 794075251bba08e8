/** Selects the messages for the sequence view: between the actors of a member, and between members. */
import { inRaftWords } from '../../../common/compat/feed-names.js';
import type { EventReport, InspectionFrame, PeerMessageReport } from '../../../common/api/inspection.js';
import { eventfulIn, messagesIn } from './routine.js';

/** One arrow of the sequence. */
export interface Message {
  readonly key: string;
  readonly at_ms: number;
  /** Columns: `n1` for a member as a whole, `n1/raft` for an actor of it. */
  readonly from: string;
  readonly to: string;
  readonly type: string;
  readonly fields: Readonly<Record<string, unknown>>;
  readonly isBetweenMembers: boolean;
  /** Set if the arrow stands for a series: the number of its messages so far. */
  readonly count?: number;
}

export interface MessageFilter {
  /** Messages inside one member, between members, or both for all members. */
  readonly scope:
    | { readonly kind: 'inside'; readonly member: string }
    | { readonly kind: 'between' }
    /** `onlyWrites`: only between the actors that a write goes through. */
    | { readonly kind: 'all'; readonly onlyWrites?: boolean };
  /** Shows only messages whose type, sender or receiver contains this text. */
  readonly words: string;
  /** Also shows routine messages: ticks, heartbeats, health checks and the messages that they cause. */
  readonly withTicks: boolean;
}

/** Limits the work per redraw, which runs ten times a second. Hidden routine messages do not count. */
const examined_max = 10_000;

/** A series of like messages ends with a pause of this length. */
const series_gap_ms = 3_000;

const seriesOf = (message: Message): string =>
  [message.from, message.to, labelOf(message), message.fields['term']].join(' ');

/** Each sent message's number within its series. */
const numbers = new WeakMap<object, number>();

/** Returns the function to call with each frame of one member. A redraw cannot count: it sees only the newest ones. */
export function seriesCounter(): (frame: InspectionFrame) => void {
  const latest = new Map<string, { readonly at_ms: number; readonly number: number }>();
  return (frame) => {
    for (const { report } of eventfulIn(frame)) {
      if (report.type !== 'quorate.letter' || report.way !== 'sent') continue;
      const message = between(frame.member, report, '', false);
      const before = latest.get(seriesOf(message));
      const number = before && message.at_ms - before.at_ms < series_gap_ms ? before.number + 1 : 1;
      latest.set(seriesOf(message), { at_ms: message.at_ms, number });
      numbers.set(report, number);
    }
    for (const [series, { at_ms }] of latest) if (frame.at_ms - at_ms >= series_gap_ms) latest.delete(series);
  };
}

export interface Selection {
  readonly messages: readonly Message[];
  /** Older messages were left out. */
  readonly isCut: boolean;
}

/** The newest `window.most` messages in the window that pass the filter, oldest first. */
export function selectMessages(
  newestFirst: Iterable<InspectionFrame>,
  nameOf: (member: string, sessionId: string) => string,
  filter: MessageFilter,
  window: { readonly from_ms: number; readonly until_ms: number; readonly most: number },
): Selection {
  const found: Message[] = [];
  const isBetween = filter.scope.kind === 'between';
  /** The position in `found` of each series. Steady writes would otherwise push an election off the screen. */
  const series = isBetween && !filter.withTicks ? new Map<string, number>() : undefined;
  let examined = 0;
  let isCut = false;
  for (const frame of newestFirst) {
    if (frame.at_ms < window.from_ms) break;
    if (examined >= examined_max || found.length >= window.most * 2) {
      isCut = true;
      break;
    }
    for (const { report, position } of (filter.withTicks ? messagesIn(frame) : eventfulIn(frame)).toReversed()) {
      if (isBetween && report.type !== 'quorate.letter') continue;
      examined += 1;
      const at_ms = Number(report.createdAt);
      if (at_ms > window.until_ms || at_ms < window.from_ms) continue;
      const key = `${frame.member} ${frame.life} ${frame.number} ${position}`;
      const message =
        report.type === 'quorate.letter'
          ? between(frame.member, report, key, filter.scope.kind === 'all')
          : inside(frame.member, report, key, nameOf);
      if (!fits(message, report, filter)) continue;
      if (series === undefined) found.push(message);
      else addOlder(found, { ...message, count: numbers.get(report) ?? 1 }, series);
    }
  }
  found.reverse().sort((a, b) => a.at_ms - b.at_ms);
  const messages = found.slice(-window.most);
  return { messages, isCut: isCut || messages.length < found.length };
}

/** A series is drawn as its first message, with the count of its last. */
function addOlder(found: Message[], message: Message, series: Map<string, number>): void {
  const index = series.get(seriesOf(message)) ?? found.length;
  const newer = found[index];
  if (newer !== undefined && newer.at_ms - message.at_ms < series_gap_ms) {
    found[index] = { ...message, count: newer.count ?? 1 };
  } else {
    series.set(seriesOf(message), found.length);
    found.push(message);
  }
}

function inside(
  member: string,
  { createdAt, event, sourceId, sessionId }: EventReport,
  key: string,
  nameOf: (member: string, sessionId: string) => string,
): Message {
  const { type, ...fields } = event;
  const from = sourceId === undefined ? 'outside' : nameOf(member, sourceId);
  return {
    key,
    at_ms: Number(createdAt),
    from: `${member}/${from}`,
    to: `${member}/${nameOf(member, sessionId)}`,
    type,
    fields,
    isBetweenMembers: false,
  };
}

/** When actors are shown, the arrow goes from the sender's peers actor to the receiver's Raft. */
function between(
  member: string,
  { createdAt, message, peer, way }: PeerMessageReport,
  key: string,
  withActors: boolean,
): Message {
  const { type, ...fields } = inRaftWords(message);
  const [from, to] = way === 'sent' ? [member, peer] : [peer, member];
  const at_ms = Number(createdAt);
  if (!withActors) return { key, at_ms, from, to, type, fields, isBetweenMembers: true };
  return { key, at_ms, from: `${from}/peers`, to: `${to}/raft`, type, fields, isBetweenMembers: true };
}

function fits(message: Message, report: EventReport | PeerMessageReport, { scope, words }: MessageFilter): boolean {
  // Both sender and receiver report a message between members; the sender's report is shown.
  if (report.type === 'quorate.letter' && (scope.kind === 'inside' || report.way === 'heard')) return false;
  if (report.type === '@xstate.event' && scope.kind === 'all' && isFromMember(message)) return false;
  if (scope.kind === 'all' && scope.onlyWrites === true && !isOfWrite(message)) return false;
  if (scope.kind === 'inside' && !message.to.startsWith(`${scope.member}/`)) return false;
  const wanted = words.trim().toLowerCase();
  return wanted === '' || [message.type, message.from, message.to].some((name) => name.toLowerCase().includes(wanted));
}

/** A message that Raft receives from another member is already drawn from its sender. */
const isFromMember = ({ from, to, fields }: Message): boolean =>
  from.endsWith('/outside') && to.endsWith('/raft') && 'from' in fields;

const actors_of_writes: ReadonlySet<string> = new Set(['requests', 'raft', 'peers', 'log', 'apply']);
const isOfWrite = ({ from, to }: Message): boolean =>
  [from, to].every((column) => actors_of_writes.has(column.split('/')[1] ?? '')) && from !== to;

/**
 * The columns of a sequence: members in order, and each one's actors in the order that a request passes them. `first`:
 * the member to put first, because the sequence begins there.
 */
export function columnsOf(messages: readonly Message[], first = ''): readonly string[] {
  const seen = new Set(messages.flatMap(({ from, to }) => [from, to]));
  const memberOf = (column: string): string => column.split('/')[0] ?? column;
  const group = (column: string): number => (memberOf(column) === first ? 0 : 1);
  return [...seen].sort((a, b) => group(a) - group(b) || memberOf(a).localeCompare(memberOf(b)) || rank(a) - rank(b));
}

/** The messages of a broadcast, and the responses to it, leave within this time. */
const fan_ms = 500;

const isResponse = ({ type }: Message): boolean => type.endsWith('Response');
const hubOf = (message: Message): string => (isResponse(message) ? message.to : message.from);
/** The member that is asked, or that responds. */
export const spokeOf = (message: Message): string => (isResponse(message) ? message.from : message.to);
const exchangeOf = (message: Message): string => `${hubOf(message)} ${message.type.replace(/Response$/, '')}`;

/** Gives a broadcast one row, and its responses another. An election then needs as few rows for five as for three. */
export function fannedRows(messages: readonly Message[]): readonly (readonly Message[])[] {
  const rows: Message[][] = [];
  for (const message of messages) {
    const isRelated = (other: Message): boolean => exchangeOf(other) === exchangeOf(message);
    const isAlike = (other: Message): boolean =>
      isRelated(other) && labelOf(other) === labelOf(message) && message.at_ms - other.at_ms < fan_ms;
    // A response stays below its request.
    const last = rows.findLastIndex((row) => row.some((each) => isRelated(each) && spokeOf(each) === spokeOf(message)));
    // A member repeats its pre-vote until it has an answer.
    const row = rows.slice(message.type.startsWith('preVote') ? 0 : last + 1).find((each) => each.every(isAlike));
    if (row === undefined) rows.push([message]);
    else row.push(message);
  }
  return rows;
}

export const labelOf = ({ type, fields }: Message): string =>
  fields['voteGranted'] === false || fields['success'] === false ? `${type}: no` : type;

/** The order in which a request passes through a member's actors. */
const usual_order = ['outside', 'requests', 'raft', 'peers', 'log', 'apply', 'state'];
const rank = (column: string): number => {
  const actor = column.split('/')[1];
  if (actor === undefined) return -1;
  const index = usual_order.indexOf(actor);
  return index < 0 ? usual_order.length : index;
};
