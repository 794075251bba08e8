/** A member's current actors, summed up from its frames for a page that connects later. */
import type { ActorReport, InspectionFrame, MemberSummaryReport } from '../common/api/inspection.js';

/** The current actors of one run of a member. */
export interface Known {
  readonly life: string;
  at_ms: number;
  readonly actors: Map<string, ActorReport>;
  summary: MemberSummaryReport | null;
}

export function remember(before: Known | null, { life: runId, at_ms, events }: InspectionFrame): Known {
  const known =
    before?.life === runId ? before : { life: runId, at_ms, actors: new Map<string, ActorReport>(), summary: null };
  known.at_ms = at_ms;
  for (const event of events) {
    if (event.type === '@xstate.actor') known.actors.set(event.sessionId, event);
    else if (event.type === 'quorate.standing') known.summary = event;
    else if (event.type === '@xstate.snapshot') {
      const actor = known.actors.get(event.sessionId);
      if (actor !== undefined) known.actors.set(event.sessionId, { ...actor, snapshot: event.snapshot });
    }
  }
  return known;
}

/** Packs the known state into one frame. Its number 0 puts it before all real frames. */
export function frameOf(
  { life: runId, at_ms, actors, summary }: Known,
  member: string,
  drill: boolean,
): InspectionFrame {
  const events = [...actors.values(), ...(summary === null ? [] : [summary])];
  return { number: 0, member, life: runId, at_ms, events, untold: 0, drill, ended: '' };
}
