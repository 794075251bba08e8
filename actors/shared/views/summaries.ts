/**
 * The actors' summaries for the inspection feed. Each actor offers a function when it starts, whether it is a callback
 * or a chart. Only an open inspection calls these functions, so they cost nothing otherwise.
 */
import type { ActorSummaries } from '../../../common/api/actor-summaries.js';
import type { Logger } from '../ports.js';
import { messageOf } from '../../../common/base/realms.js';
import type { System } from '../messages/dispatch.js';

type Summarized = keyof ActorSummaries;

const offered = new WeakMap<System, Map<Summarized, () => unknown>>();

/** `summarize` must change nothing, and its cost must not grow with the number of keys, leases or watchers. */
export function offerSummary<A extends Summarized>(system: System, actor: A, summarize: () => ActorSummaries[A]): void {
  const ofSystem = offered.get(system) ?? new Map<Summarized, () => unknown>();
  ofSystem.set(actor, summarize);
  offered.set(system, ofSystem);
}

/**
 * The summaries of the running actors that are wanted. [safety] Looking at a node must not end it, so a summary that
 * throws is logged, and is not called again.
 */
export function summariesNow(
  system: System,
  logger: Pick<Logger, 'error'>,
  isWanted: (actor: string) => boolean,
): Partial<ActorSummaries> {
  const offers = offered.get(system);
  const summaries: Record<string, unknown> = {};
  for (const [actor, summarize] of offers ?? []) {
    if (!isWanted(actor) || system.get(actor) === undefined) continue;
    try {
      summaries[actor] = summarize();
    } catch (error) {
      offers?.delete(actor);
      logger.error('the summary of an actor failed, so the inspector will not show it', {
        actor,
        error: messageOf(error),
      });
    }
  }
  return summaries;
}
