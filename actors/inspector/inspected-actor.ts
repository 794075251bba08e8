/** What an inspection reads of XState's actors and transitions. */
import type { ActorRefLike } from 'xstate';
import type { StateValue } from '../../common/api/inspection.js';
import { actionName, guardName } from '../../machines/chart-labels.js';

export interface InspectedActor extends ActorRefLike {
  readonly id: string;
  readonly systemId: string | undefined;
  readonly logic: { readonly config?: unknown };
  readonly _parent?: InspectedActor;
  getSnapshot(): InspectedSnapshot;
}

export interface InspectedSnapshot {
  readonly status: string;
  readonly value?: StateValue;
  readonly context?: unknown;
  readonly children?: Readonly<Record<string, InspectedActor | undefined>>;
}

export const feedNameOf = ({ systemId, id }: InspectedActor): string => systemId ?? id;

/** For callback and promise logic, `config` is a function. */
export const isMachine = ({ logic }: InspectedActor): boolean => typeof logic.config === 'object';

/** Short-lived children, such as one write's promise, are not reported. Their messages count as their parent's. */
export const isLasting = (actor: InspectedActor): boolean => actor.systemId !== undefined || isMachine(actor);

/** The actor itself, or its nearest ancestor that is reported. */
export const nearestLasting = (actor: InspectedActor): InspectedActor =>
  isLasting(actor) || actor._parent === undefined ? actor : nearestLasting(actor._parent);

interface Transition {
  readonly source: { readonly id: string };
  readonly target?: readonly { readonly id: string }[] | undefined;
  readonly guard?: unknown;
  readonly actions: readonly unknown[];
}

export const describeTransition = ({ source, target, guard, actions }: Transition) => ({
  source: source.id,
  targets: (target ?? []).map(({ id }) => id),
  guard: guardName(guard),
  actions: actions.map(actionName).filter((name) => name !== ''),
});
