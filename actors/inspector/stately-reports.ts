/**
 * Writes actors, messages and snapshots in the format of `@statelyai/inspect`. A node does not load that package,
 * because its WebSocket clients and serializers would block the event loop for a tenth of a second or more.
 */
import type { ActorReport, EventReport, SnapshotOf, SnapshotReport } from '../../common/api/inspection.js';
import { feedNameOf, type InspectedActor, isMachine } from './inspected-actor.js';

/** The version of the package whose format this is. */
const VERSION = '0.7.3';

export const actorReport = (actor: InspectedActor, snapshot: SnapshotOf, createdAt: string): ActorReport => ({
  type: '@xstate.actor',
  name: feedNameOf(actor),
  sessionId: actor.sessionId,
  createdAt,
  _version: VERSION,
  rootId: actor._parent && rootOf(actor).sessionId,
  parentId: actor._parent?.sessionId,
  id: null,
  // An actor that is not a state machine has no chart, so its definition is only its name.
  definition: JSON.stringify(isMachine(actor) ? actor.logic.config : { id: feedNameOf(actor) }, asPlain),
  snapshot,
});

export const eventReport = (
  { sessionId }: InspectedActor,
  { source, event, id }: Pick<EventReport, 'event'> & { readonly id: string; readonly source: InspectedActor | null },
  createdAt: string,
): EventReport => ({
  type: '@xstate.event',
  sourceId: source?.sessionId,
  sessionId,
  event,
  id,
  createdAt,
  rootId: 'anonymous',
  _version: VERSION,
});

export const snapshotReport = (
  { sessionId }: InspectedActor,
  { snapshot, event }: Pick<SnapshotReport, 'snapshot' | 'event'>,
  createdAt: string,
): SnapshotReport => ({
  type: '@xstate.snapshot',
  snapshot,
  event,
  sessionId,
  id: null,
  createdAt,
  rootId: 'anonymous',
  _version: VERSION,
});

const rootOf = (actor: InspectedActor): InspectedActor => (actor._parent === undefined ? actor : rootOf(actor._parent));

/** A JSON replacer that writes a function as its name, and sorts the fields of an object. */
function asPlain(_name: string, value: unknown): unknown {
  if (typeof value === 'function') return { type: value.name };
  if (typeof value === 'bigint') return Number(value);
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}
