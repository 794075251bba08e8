/** Groups the events about one problem of one member, finds when the problem began and ended, and describes it. */
import { CALM_MS, isAbout, isBeginning, isEndOf, type Topic, topicOf } from '../../common/log-codes.js';
import { listed } from '../../common/text/amounts.js';
import { durationText } from '../../common/text/durations.js';
import type { PastEvent } from '../rules/examination.js';

/** Spans this close count as overlapping. This allows for log lines that wait for a tick, and for clock skew. */
export const SLACK_MS = 1_000;
/** A shorter stall or sync is common on a busy machine, and is no problem by itself. */
const LONG_MS = 1_500;
/** A process that ran for this long after a problem began did not begin it by its exit. */
const RAN_ON_MS = 5_000;
/** Durations that differ by less are told as one. */
export const SAME_LENGTH_MS = 500;
/** An overload is logged only once requests have been rejected for a while. */
const QUEUEING_MS = 12_000;
const THROTTLE_MS = 10_000;
/** A member that restarts within this time after it was last reported silent counts as down in between. */
const RESTART_MS = 30_000;

/** `away`: the member is down, stalled or cut off. */
type Kind = 'away' | 'disk' | 'behind' | 'overload' | 'quota' | 'memory';

export interface Span {
  readonly from_ms: number;
  readonly to_ms: number;
}

export interface Problem extends Span {
  readonly kind: Kind;
  readonly member: string;
  /** The lines that began a cause of the problem, and that no line has ended yet. */
  readonly causes: readonly PastEvent[];
  /** A cause goes on. `to_ms` is then the time of its last event. */
  readonly isOpen: boolean;
  /** Set if no line will report its end: the time up to which the lines show that it lasted. */
  readonly cut_ms?: number;
  readonly events: readonly PastEvent[];
}

/** The lines that begin, end or report each kind of problem. */
const TOPICS: readonly (readonly [Kind, ...Topic[]])[] = [
  ['away', 'member-silent', 'nats-unreachable', 'nats-exited', 'event-loop-stalled', 'previous-run', 'run-killed'],
  ['disk', 'disk-slow', 'slow-sync'],
  ['behind', 'member-behind', 'fetching-entries', 'fetching-snapshot', 'snapshot-received', 'caught-up'],
  ['overload', 'overloaded', 'requests-expiring'],
  ['quota', 'quota-full'],
  ['memory', 'memory-full'],
];

function kindOf(event: PastEvent): Kind | undefined {
  const topic = topicOf(event);
  return TOPICS.find(([, ...topics]) => topics.includes(topic))?.[0];
}

export const fieldOf = (event: PastEvent | undefined, name: string): string => event?.fields?.[name] ?? '';

export const overlap = (a: Span, b: Span): boolean =>
  a.from_ms <= b.to_ms + SLACK_MS && b.from_ms <= a.to_ms + SLACK_MS;

/** `340 ms`, `1.4 s`, `3 min`. */
export const lengthText = (ms: number): string =>
  ms >= 1_000 && ms < 10_000 ? `${Number((ms / 1_000).toFixed(1))} s` : durationText(ms);

/** The duration that the event reports, measured only by its member's clock. 0 if it reports none. */
export function lengthOf(event: PastEvent): number {
  const down_ms = event.at_ms + (event.clock_offset_ms ?? 0) - Date.parse(fieldOf(event, 'ended_at'));
  const names = ['stalled_ms', 'took_ms', 'lasted_ms', 'silent_ms', 'after_ms'];
  // The line that ends a slow disk has these figures too, but they are about writes after the recovery.
  if (event.code === 'disk-slow') names.push('log_sync_under_way_ms', 'store_write_under_way_ms');
  return Math.max(0, down_ms || 0, ...names.map((name) => Number(fieldOf(event, name)) || 0));
}

export const longestOf = (events: readonly PastEvent[]): PastEvent | undefined =>
  events.toSorted((a, b) => lengthOf(a) - lengthOf(b)).at(-1);

/** The time span that the event reports on. */
export function spanOf(event: PastEvent): Span {
  const isCalm = event.code === 'recovered' && fieldOf(event, 'lasted_ms') !== '' && !isAbout(event, 'member-behind');
  const to_ms = event.at_ms - (isCalm ? CALM_MS : Number(fieldOf(event, 'ago_ms')) || 0);
  // A member logs each connection that NATS dropped during its stall. Throttling delays all lines but the first.
  const late_ms = event.code === 'nats-slow-consumer' ? THROTTLE_MS : 0;
  return { from_ms: to_ms - lengthOf(event) - late_ms, to_ms };
}

export const eventIn = (problem: Problem | undefined, code: string): PastEvent | undefined =>
  longestOf(problem?.events.filter((event) => event.code === code) ?? []);

/** The problem that this event shows by itself, if any. */
function problemOf(event: PastEvent): Problem | undefined {
  const kind = kindOf(event);
  if (kind === undefined) return undefined;
  if (isAbout(event, 'event-loop-stalled', 'slow-sync') && lengthOf(event) < LONG_MS) return undefined;
  const member = fieldOf(event, 'member') || event.member;
  const causes = isBeginning(event) ? [event] : [];
  return { kind, causes, isOpen: causes.length > 0, member, ...spanOf(event), events: [event] };
}

const idsOf = ({ events }: Problem): string[] => events.map((event) => fieldOf(event, 'id')).filter(Boolean);

export const isRemoval = (event: PastEvent, member: string): boolean =>
  event.code === 'membership-changed' && fieldOf(event, 'state') === 'removed' && fieldOf(event, 'member') === member;

function continues(problem: Problem, next: Problem): boolean {
  if (problem.kind !== next.kind || problem.member !== next.member) return false;
  // A member that replaces another may have the same name.
  if (new Set([...idsOf(problem), ...idsOf(next)]).size > 1) return false;
  const restart = eventIn(next, 'previous-run');
  if (restart && eventIn(problem, 'previous-run')) return false;
  if (fieldOf(restart, 'ended_at') !== '' && next.from_ms - problem.from_ms > RAN_ON_MS) return false;
  const isStillMissed = problem.events.at(-1)?.code === 'member-silent';
  if (isStillMissed && restart && next.to_ms - problem.to_ms < RESTART_MS) {
    // If the exit time was recorded, the process may have run on after the silence, so the overlap decides.
    if (fieldOf(restart, 'ended_at') === '') return true;
  }
  return overlap(problem.isOpen ? { ...problem, to_ms: Infinity } : problem, next);
}

/** If the event shows that the end of this cause will never be logged: the time up to which it surely lasted. */
function cutBy(event: PastEvent, cause: PastEvent, problem: Problem): number | undefined {
  const { kind, member, to_ms } = problem;
  const witness = cause.member;
  const ids = idsOf(problem);
  if (isRemoval(event, member) && ids.every((id) => id === fieldOf(event, 'id'))) {
    return event.member === witness ? event.at_ms : to_ms;
  }
  if (witness !== member && isRemoval(event, witness)) return to_ms;
  if (event.code === 'member-silent' && kind !== 'away' && fieldOf(event, 'member') === member) return to_ms;
  if (event.member !== witness || !isEndOf(event, cause)) return undefined;
  if (event.code === 'previous-run') return to_ms;
  return kindOf(event) === undefined ? event.at_ms : undefined;
}

function withoutCutCauses(problem: Problem, event: PastEvent): Problem {
  const cuts = problem.causes.flatMap((cause) => cutBy(event, cause, problem) ?? []);
  if (cuts.length === 0) return problem;
  const causes = problem.causes.filter((cause) => cutBy(event, cause, problem) === undefined);
  if (causes.length > 0) return { ...problem, causes };
  return { ...problem, causes, isOpen: false, to_ms: event.at_ms, cut_ms: Math.max(...cuts) };
}

/** `next` is the problem that the event shows by itself. */
function merged(before: Problem, next: Problem, event: PastEvent): Problem {
  // A restart also ends the silence that other members have logged.
  const isEnded = (cause: PastEvent): boolean =>
    event.code === 'previous-run' || (cause.member === event.member && isEndOf(event, cause));
  const causes = [...before.causes.filter((cause) => !isEnded(cause)), ...next.causes];
  return {
    ...next,
    causes,
    isOpen: causes.length > 0,
    from_ms: Math.min(before.from_ms, next.from_ms),
    to_ms: Math.max(before.to_ms, next.to_ms),
    events: [...before.events, event],
  };
}

/** The events are in the order of their times. */
export function problemsIn(events: readonly PastEvent[]): readonly Problem[] {
  let problems: Problem[] = [];
  for (const event of events) {
    problems = problems.map((each) => withoutCutCauses(each, event));
    const next = problemOf(event);
    if (next === undefined) continue;
    const continued = problems.filter((each) => continues(each, next));
    const before = continued.findLast(({ isOpen }) => isOpen) ?? continued.at(-1);
    if (before === undefined) problems.push(next);
    else problems[problems.indexOf(before)] = merged(before, next, event);
  }
  return problems.filter((each) => !isStrain(each, problems));
}

/** An overload delays the writes too. The disk counts as its own problem only if it held up one sync for long. */
function isStrain(problem: Problem, problems: readonly Problem[]): boolean {
  if (problem.kind !== 'disk') return false;
  if (problem.events.some((event) => event.code !== 'recovered' && lengthOf(event) >= LONG_MS)) return false;
  return problems.some((each) => isDuringOverload(each, { ...problem, to_ms: problem.from_ms }));
}

export const isDuringOverload = ({ kind, from_ms, to_ms, isOpen }: Problem, span: Span): boolean =>
  kind === 'overload' && overlap({ from_ms: from_ms - QUEUEING_MS, to_ms: isOpen ? Infinity : to_ms }, span);

/** The problem's kind or, for `away`, the reason that the member's own events give. `silence`: they give none. */
export function reasonOf(problem: Problem): Kind | 'restart' | 'stall' | 'nats' | 'silence' {
  if (problem.kind !== 'away') return problem.kind;
  if (eventIn(problem, 'previous-run')) return 'restart';
  const stall = eventIn(problem, 'event-loop-stalled');
  // A stall is over once it is logged, and a short one does not explain a long absence.
  if (stall && !problem.isOpen && lengthOf(stall) >= (problem.to_ms - problem.from_ms) / 2) return 'stall';
  const lines = problem.isOpen ? problem.causes : problem.events;
  return lines.some((each) => isAbout(each, 'nats-unreachable', 'nats-exited')) ? 'nats' : 'silence';
}

export const isPlanned = (problem: Problem): boolean => eventIn(problem, 'previous-run')?.level === 'info';

export const hasSnapshot = ({ events }: Problem): boolean => events.some((each) => isAbout(each, 'snapshot-received'));

/** A duration that one member has measured. It is 0 if it is unknown. */
interface Measure {
  readonly ms: number;
  /** `at least`: the lines do not show both ends. `up to`: it is the longest of several. */
  readonly bound: '' | 'at least' | 'up to';
}

export const measureText = ({ ms, bound }: Measure): string =>
  ms > 0 ? ` for ${bound && `${bound} `}${lengthText(ms)}` : '';

/** The longest silence that another member has logged. */
const silenceIn = ({ events, member }: Problem): PastEvent | undefined =>
  longestOf(events.filter((event) => event.member !== member));

function silenceMeasure(problem: Problem): Measure {
  const line = silenceIn(problem);
  if (line === undefined) return { ms: 0, bound: '' };
  const ms = lengthOf(line);
  if (line.code !== 'recovered') {
    const isWatchedOn = line === problem.events.at(-1) && problem.cut_ms !== undefined;
    return { ms: ms + (isWatchedOn ? problem.cut_ms - line.at_ms : 0), bound: 'at least' };
  }
  // A member counts a silence only while it runs and expects messages.
  const hasSeenStart = Number(fieldOf(line, 'unheard_ms') || Infinity) - ms < SLACK_MS;
  return { ms, bound: hasSeenStart ? '' : 'at least' };
}

/** How long the problem lasted. */
export function measureOf(problem: Problem): Measure {
  const own = (code: string): Measure => {
    const line = longestOf(problem.events.filter((each) => each.code === code && each.member === problem.member));
    return { ms: line && !problem.isOpen ? lengthOf(line) : 0, bound: '' };
  };
  const reason = reasonOf(problem);
  if (reason === 'restart' && hasExitTime(problem)) return own('previous-run');
  if (problem.isOpen) return { ms: 0, bound: '' };
  if (reason === 'restart' || reason === 'silence') return silenceMeasure(problem);
  if (reason === 'stall') return own('event-loop-stalled');
  if (isDiskStall(problem)) return own('slow-sync');
  const ms = Math.max(own('recovered').ms, own('caught-up').ms);
  // The other problems may have begun before the member noticed them, or before it started.
  return { ms, bound: reason === 'nats' || reason === 'disk' ? '' : 'at least' };
}

/** One duration that is true of all these problems. */
export function sharedMeasure(problems: readonly Problem[]): Measure {
  const measures = problems.map(measureOf);
  const least = Math.min(...measures.map(({ ms }) => ms));
  const most = Math.max(...measures.map(({ ms }) => ms));
  if (least === 0 || measures.some(({ bound }) => bound !== '')) return { ms: least, bound: 'at least' };
  return { ms: most, bound: most - least > SAME_LENGTH_MS ? 'up to' : '' };
}

export const hasExitTime = (problem: Problem): boolean => fieldOf(eventIn(problem, 'previous-run'), 'ended_at') !== '';

/** Whether one sync explains the problem. */
export const isDiskStall = ({ events, isOpen }: Problem): boolean => longestOf(events)?.code === 'slow-sync' && !isOpen;

/** Describes the problem, without a full stop. `who` may list several members that had the same problem. */
export function problemText(problem: Problem, who: readonly string[], measure = measureOf(problem)): string {
  const names = listed(who);
  const [is, was] = who.length > 1 ? ['are', 'were'] : ['is', 'was'];
  const be = problem.isOpen ? `${is} still` : was;
  const itIs = problem.isOpen ? 'is still' : 'was';
  const time = measureText(measure);
  const hasExited = problem.events.some((each) => isAbout(each, 'nats-exited'));
  switch (reasonOf(problem)) {
    case 'restart': {
      const absence = `${was} ${hasExitTime(problem) ? 'down' : 'unreachable'}${time}`;
      return `${names} ${endText(problem, was)}, and ${time ? absence : 'restarted'}`;
    }
    case 'stall':
      return `${names} ${stallText(eventIn(problem, 'event-loop-stalled'), time)}`;
    case 'nats':
      return `${names} ${be} cut off from NATS${time}${hasExited ? ': the local NATS server exited' : ''}`;
    case 'disk':
      if (isDiskStall(problem)) return `The disk of ${names} stalled${time}`;
      // A member judges its disk by the writes of the last minute, so the disk may have recovered sooner.
      return problem.isOpen ? `The disk of ${names} is still slow` : `${names} reported a slow disk${time}`;
    case 'behind':
      return `${names} ${be} behind the leader${time}${hasSnapshot(problem) ? ', and caught up from a snapshot' : ''}`;
    case 'overload':
      return `${names} ${be} overloaded${time}, and ${problem.isOpen ? 'may reject' : 'rejected'} requests`;
    case 'quota':
      return `The store ${itIs} full${time}: ${names} reached the quota, which stops puts`;
    case 'memory':
      return `${names} ${be} out of memory for keys${time}. A leader rejects puts in that state`;
    case 'away':
    case 'silence': {
      const line = problem.causes.at(-1) ?? silenceIn(problem);
      // This is all that the line proves. Members without a leader may be connected, and send each other nothing.
      return `${line?.member} ${problem.isOpen ? 'still hears' : 'heard'} nothing from ${names}${time}`;
    }
  }
}

function endText(problem: Problem, was: string): string {
  const restart = eventIn(problem, 'previous-run');
  if (isPlanned(problem)) return `${was} stopped on request`;
  if (fieldOf(restart, 'drill') !== '') return `${was} killed in a drill`;
  if (restart && isAbout(restart, 'run-killed'))
    return 'ended abruptly (killed, out of memory, a power cut or a stuck disk)';
  const code = fieldOf(restart, 'exit_code');
  const error = fieldOf(restart, 'error');
  return `crashed ${code ? `with exit code ${code}` : 'in the previous run'}${error && ` (${error})`}`;
}

export function stallText(stall: PastEvent | undefined, time: string): string {
  const isBusy = Number(fieldOf(stall, 'cpu_ms')) > Number(fieldOf(stall, 'stalled_ms')) / 2;
  return `stalled${time} (${isBusy ? 'busy with its own work' : 'paused, starved of CPU or blocked in a system call'})`;
}
