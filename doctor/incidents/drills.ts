/** Finds the drills among the events, says which problems they explain, and describes them. */
import { listed } from '../../common/text/amounts.js';
import type { PastEvent } from '../rules/examination.js';
import { eventIn, fieldOf, isPlanned, isRemoval, lengthText, overlap, type Problem } from './problems.js';
import { reasonOf, SLACK_MS, type Span } from './problems.js';

/** What lasts this much longer than a drill is a real fault. */
const AFTER_DRILL_MS = 10_000;
/** A silence counts from the last message, and a transfer first finishes its writes. */
export const NEAR_DRILL_MS = 3_000;
/** A timer may fire this much before its time by the wall clock. */
const TIMER_MS = 20;

/** The span is that of its fault. It ends at Infinity while the member is down. */
export interface Drill extends Span {
  readonly name: string;
  readonly member: string;
  readonly isOpen: boolean;
  readonly line: PastEvent;
}

const isTimed = (name: string): boolean => name === 'pause' || name === 'isolate';
const endsProcess = (name: string): boolean => name === 'kill' || name === 'stop';
const isRequest = (event: PastEvent): boolean => fieldOf(event, 'drill') !== '' && event.code !== 'previous-run';

/** Whether the drill takes its member away from the others. */
export const isAbsence = ({ name }: Drill): boolean => isTimed(name) || endsProcess(name);

/** The events are in the order of their times. */
export const drillsIn = (events: readonly PastEvent[]): readonly Drill[] =>
  events.flatMap((line, index) => (isRequest(line) ? drillOf(line, events.slice(index + 1)) : []));

function drillOf(line: PastEvent, later: readonly PastEvent[]): Drill {
  const name = fieldOf(line, 'drill');
  const { member, at_ms } = line;
  const drill = { name, member, line, from_ms: at_ms, to_ms: at_ms, isOpen: false };
  const isRestart = (each: PastEvent): boolean => each.member === member && each.code === 'previous-run';
  if (endsProcess(name)) {
    const end = later.find((each) => isRestart(each) || isRemoval(each, member));
    return { ...drill, to_ms: end?.at_ms ?? Infinity, isOpen: end === undefined };
  }
  if (!isTimed(name)) return drill;
  const due_ms = at_ms + Number(fieldOf(line, 'for_ms'));
  // The member logs a line when the time is up. A kill or a stop waits for a pause.
  const isEnd = (each: PastEvent): boolean =>
    each.at_ms > due_ms - TIMER_MS || (name === 'isolate' && endsProcess(fieldOf(each, 'drill')));
  const end = later.find((each) => isRestart(each) || (each.member === member && isEnd(each)));
  // A member that has failed logs no end, nor does one of 0.11.0.
  const isOpen = end === undefined && at_ms + line.age_ms < due_ms + SLACK_MS;
  return { ...drill, to_ms: Math.min(due_ms, end?.at_ms ?? Infinity), isOpen };
}

/** Whether something that lasts until then is more than the drill's effect. Infinity: it still goes on. */
export const outlasts = (until_ms: number, { line, to_ms }: Drill): boolean =>
  Math.min(until_ms, line.at_ms + line.age_ms) > to_ms + AFTER_DRILL_MS;

/** The last of the drills that explain the whole problem. Any other fault during a drill is a real one. */
export function drillBehind(problem: Problem, drills: readonly Drill[]): Drill | undefined {
  if (problem.kind !== 'away') return undefined;
  const span = { from_ms: problem.from_ms, to_ms: problem.isOpen ? Infinity : problem.to_ms };
  const during = drills.filter((each) => isAbsence(each) && overlap(each, span));
  const own = during.filter(({ member }) => member === problem.member);
  const felt = [...own, ...blindWitnesses(problem, during)];
  const hasBegunThen = felt.some(({ from_ms }) => from_ms - NEAR_DRILL_MS < span.from_ms);
  const isOverInTime = felt.some((each) => !outlasts(span.to_ms, each));
  return hasBegunThen && isOverInTime ? felt.findLast((each) => canCause(each, problem)) : undefined;
}

/** A member that is cut off reports the others as silent. These are the drills of the witnesses, if each had one. */
function blindWitnesses({ events }: Problem, drills: readonly Drill[]): readonly Drill[] {
  const witnesses = new Set(events.map(({ member }) => member));
  const blind = drills.filter(({ name, member }) => name === 'isolate' && witnesses.has(member));
  return new Set(blind.map(({ member }) => member)).size === witnesses.size ? blind : [];
}

function canCause({ name }: Drill, problem: Problem): boolean {
  const reason = reasonOf(problem);
  if (reason === 'restart') return name === 'stop' ? isPlanned(problem) : name === 'kill' && isKillDrill(problem);
  // NATS drops the connections of a paused member.
  return name === 'pause' || reason === 'silence';
}

/** A member that a drill has killed loses that drill's line, but says so at its restart. */
export const isKillDrill = (problem: Problem): boolean => fieldOf(eventIn(problem, 'previous-run'), 'drill') === 'kill';

/** What the drill does or did to its member, such as "is paused in a drill". */
export function drillText({ name, line, isOpen, from_ms, to_ms }: Drill): string {
  const be = isOpen ? 'is' : 'was';
  const time = isOpen ? '' : ` for ${lengthText(to_ms - from_ms)}`;
  const others = listed(fieldOf(line, 'from').split(' ').filter(Boolean).sort()) || 'the other members';
  const absence = isOpen ? ', and is still down' : `, and was down${time}`;
  const texts: Readonly<Record<string, string>> = {
    pause: `${be} paused${time} in a drill`,
    isolate: `${be} cut off from ${others}${time} in a drill`,
    kill: `was killed in a drill${absence}`,
    stop: `was stopped in a drill${absence}`,
    transfer: 'was asked to hand over in a drill',
    campaign: 'started an election in a drill',
    start: `was asked to restart ${fieldOf(line, 'member') || 'another member'} in a drill`,
  };
  return texts[name] ?? `ran the drill ${name}`;
}
