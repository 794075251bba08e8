/** The step that a member's replay shows at a given time. */
import { grouped } from '../../../common/text/amounts.js';
import { hasSentEvents } from '../model/activity.js';
import { type Delivery, type Journey, type Step, stepsOf } from '../model/journey-steps.js';
import type { Member } from '../model/member.js';

export interface CurrentStep extends Step {
  /** Names what is replayed, such as "Entry 7: put greeting". */
  readonly title: string;
  /** Counted from 1. */
  readonly number: number;
  readonly of: number;
}

/** Undefined while nothing is being replayed. `reporting` lists all reachable members. */
export function stepAt(member: Member, reporting: readonly Member[], at_ms: number): CurrentStep | undefined {
  const { replay } = member.activity;
  if (replay === null || at_ms < replay.at_ms) return undefined;
  const { journey } = replay;
  const steps = stepsOf(journey, deliveryOf(journey, member, reporting));
  let until_ms = replay.at_ms;
  for (const [position, step] of steps.entries()) {
    until_ms += step.duration_ms;
    if (at_ms < until_ms) return { ...step, title: titleOf(journey), number: position + 1, of: steps.length };
  }
  return undefined;
}

function deliveryOf(journey: Journey, member: Member, reporting: readonly Member[]): Delivery {
  const revision = journey.type === 'write' ? (journey.entry?.revision ?? 0) : 0;
  const hasSent = ({ activity }: Member): boolean => hasSentEvents(activity, revision);
  const others = reporting.filter(({ name }) => name !== member.name);
  return { isHere: hasSent(member), elsewhere: others.filter(hasSent).map(({ name }) => name) };
}

function titleOf(journey: Journey): string {
  if (journey.type !== 'write') return journey.type === 'renewal' ? 'A lease is renewed' : 'A watch begins';
  const { index, entry } = journey;
  return `Entry ${grouped(index)}${entry === undefined ? '' : `: ${entry.kind} ${entry.subject}`}`.trimEnd();
}
