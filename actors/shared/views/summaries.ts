/**
 * The actors' summaries for the inspection feed. Each actor offers a function when it starts, whether it is a callback
 * or a chart. Only an open inspection calls these functions, so they cost nothing otherwise.
 */
import type { ActorSummaries } from '../../../common/api/actor-summaries.js';
import type { System } from '../messages/dispatch.js';
import { inspectionsNow } from './inspector.js';

type Summarized = keyof ActorSummaries;

const offered = new WeakMap<System, Map<Summarized, () => unknown>>();

/** `summarize` must change nothing, and its cost must not grow with the number of keys, leases or watchers. */
export function offerSummary<A extends Summarized>(system: System, actor: A, summarize: () => ActorSummaries[A]): void {
  const ofSystem = offered.get(system) ?? new Map<Summarized, () => unknown>();
  ofSystem.set(actor, summarize);
  offered.set(system, ofSystem);
}

/** The summaries of the running actors that are wanted. */
export function summariesNow(system: System, isWanted: (actor: string) => boolean): Partial<ActorSummaries> {
  const wanted = [...(offered.get(system) ?? [])].filter(([actor]) => isWanted(actor));
  const running = wanted.filter(([actor]) => system.get(actor) !== undefined);
  return Object.fromEntries(running.map(([actor, summarize]) => [actor, summarize()]));
}

/** An actor keeps a history for its summary only while this is true. */
export const isInspected = (system: System): boolean => inspectionsNow(system) > 0;
