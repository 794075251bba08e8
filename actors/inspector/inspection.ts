/** One inspection of a running actor system: turns XState's inspection events into frames of bounded size. */
import type { ActorRefLike, InspectionEvent } from 'xstate';
import { actionName, guardName } from '../../machines/chart-labels.js';
import type { ActorSummaries } from '../../common/api/actor-summaries.js';
import { inReleasedWords, withReleasedType } from '../../common/compat/feed-names.js';
import type {
  Inspected,
  InspectionKind,
  InspectionRequest,
  MemberSummaryReport,
  StateValue,
  PeerMessageReport,
} from '../../common/api/inspection.js';
import type { MemberId, PeerMessage } from '../../common/raft-types.js';
import { type EventBudget, createEventBudget } from './event-budget.js';
import { createMailboxes, type Mailboxes } from './mailboxes.js';
import { redact } from './redact.js';
import type { Outgoing } from '../../transport/ports/peers.js';

/** The part of an XState actor that is reported. */
export interface InspectedActor extends ActorRefLike {
  readonly id: string;
  readonly systemId: string | undefined;
  readonly logic: { readonly config?: unknown };
  readonly _parent?: InspectedActor;
  getSnapshot(): InspectedSnapshot;
}
interface InspectedSnapshot {
  readonly status: string;
  readonly value?: StateValue;
  readonly context?: unknown;
  readonly children?: Readonly<Record<string, InspectedActor | undefined>>;
}

/** The part of `@statelyai/inspect` in use. It converts actors, events and snapshots to its schema. */
export type CreateInspector = (
  adapter: { send(report: unknown): void },
  options: { serialize(report: Named): object },
) => {
  actor(actor: InspectedActor, snapshot: object): void;
  event(target: InspectedActor, event: unknown, from: { readonly source?: InspectedActor }): void;
  snapshot(actor: InspectedActor, snapshot: object, after: { readonly event: { readonly type: string } }): void;
};
interface Named {
  readonly type: string;
  readonly sessionId: string;
  readonly name?: string;
}

export interface Inspection {
  /** The observer to pass to `system.inspect`. */
  observe(event: InspectionEvent): void;
  /** The events since the last frame, and how many were left out. */
  frame(): { readonly events: readonly Inspected[]; readonly untold: number };
}

export interface InspectionParts {
  readonly root: InspectedActor;
  readonly request: InspectionRequest;
  readonly createInspector: CreateInspector;
  readonly frames_per_second: number;
  readonly self: MemberId;
  nameOf(member: MemberId): string;
  summary(requests: number): Omit<MemberSummaryReport, 'type' | 'createdAt'> | null;
  actorSummaries(isWanted: (actor: string) => boolean): Partial<ActorSummaries>;
  wall_ms(): number;
}

type MicrostepEvent = Extract<InspectionEvent, { type: '@xstate.microstep' }>;

/** Short-lived children, such as one write's promise, are not reported. Their messages count as their parent's. */
const isLasting = (actor: InspectedActor): boolean => actor.systemId !== undefined || isMachine(actor);

/** For callback and promise logic, `config` is a function. */
function isMachine({ logic }: InspectedActor): boolean {
  return typeof logic.config === 'object';
}

const lasting = (actor: InspectedActor): InspectedActor =>
  isLasting(actor) || actor._parent === undefined ? actor : lasting(actor._parent);

interface View {
  readonly parts: InspectionParts;
  readonly inspector: ReturnType<CreateInspector>;
  readonly budget: EventBudget;
  readonly mailboxes: Mailboxes<InspectedActor>;
  readonly names: Map<string, string>;
  readonly values: Map<InspectedActor, string>;
  /** Machines whose context may have changed since it was reported, each with its last message. */
  readonly changed: Map<InspectedActor, { readonly type: string }>;
  events: Inspected[];
  /** The receiver of the message just reported. Its microsteps are reported too. */
  following: InspectedActor | null;
  requests: number;
  /** Messages to other members, by type. */
  readonly sent: Record<string, number>;
  frames: number;
}

export function openInspection(parts: InspectionParts): Inspection {
  const names = new Map<string, string>();
  const view: View = {
    parts,
    inspector: parts.createInspector(
      { send: (report) => void view.events.push(report as Inspected) },
      // XState names an actor after its machine; the feed uses its system id.
      { serialize: (report) => withName(report, names) },
    ),
    budget: createEventBudget(parts.request.filter.per_second / parts.frames_per_second),
    mailboxes: createMailboxes(),
    names,
    values: new Map(),
    changed: new Map(),
    events: [],
    following: null,
    requests: 0,
    sent: {},
    frames: 0,
  };
  announce(view, parts.root);
  return { observe: (event) => observe(view, event), frame: () => frame(view) };
}

function observe(view: View, event: InspectionEvent): void {
  const actor = event.actorRef as InspectedActor;
  if (!isLasting(actor)) return;
  if (event.type === '@xstate.event') {
    const message = withReleasedType(actor.systemId, event.event);
    observeMessage(view, actor, event.sourceRef as InspectedActor | undefined, message);
  } else if (event.type === '@xstate.microstep') observeStep(view, actor, event);
  else if (event.type === '@xstate.snapshot') observeSnapshot(view, actor, event.event);
  // An actor has no snapshot while it is being created.
  else if (event.type === '@xstate.actor') queueMicrotask(() => announce(view, actor));
}

function frame(view: View): ReturnType<Inspection['frame']> {
  for (const [actor, event] of view.changed) reportSnapshot(view, actor, event);
  const { parts, events } = view;
  const boxes = view.mailboxes.take();
  if (boxes.length > 0) events.push({ type: 'quorate.mailboxes', createdAt: createdAt(view), boxes });
  const summary = view.frames % SUMMARY_EVERY_FRAMES === 0 ? parts.summary(view.requests) : null;
  view.frames++;
  if (summary !== null) {
    // They are a field and no event of their own, because released pages fail on an event that they do not know.
    const actors = parts.actorSummaries((name) => wantsNamed(view, name, 'snapshot'));
    events.push({ type: 'quorate.standing', createdAt: createdAt(view), ...summary, sent: { ...view.sent }, actors });
  }
  view.events = [];
  return { events, untold: view.budget.renew() };
}

const SUMMARY_EVERY_FRAMES = 2;

const createdAt = ({ parts }: View): string => String(parts.wall_ms());

const wants = (view: View, actor: InspectedActor, kind: InspectionKind): boolean =>
  wantsNamed(view, actor.systemId ?? actor.id, kind);

function wantsNamed({ parts }: View, name: string, kind: InspectionKind): boolean {
  const { kinds, actors } = parts.request.filter;
  return kinds.includes(kind) && (actors.length === 0 || actors.includes(name));
}

/** Reports the actor and its descendants. */
function announce(view: View, actor: InspectedActor): void {
  view.names.set(actor.sessionId, actor.systemId ?? actor.id);
  const { status, value, context, children } = actor.getSnapshot();
  if (value !== undefined) view.values.set(actor, JSON.stringify(value));
  view.inspector.actor(actor, { status, value, context: redact(context) });
  for (const child of Object.values(children ?? {})) {
    if (child !== undefined && isLasting(child)) announce(view, child);
  }
}

function observeMessage(
  view: View,
  target: InspectedActor,
  given: InspectedActor | undefined,
  event: { readonly type: string },
): void {
  const { budget, parts } = view;
  const source = view.mailboxes.arrives(target, given === undefined ? undefined : lasting(given), event.type);
  if (target.systemId === 'requests' && 'requests' in event)
    view.requests += (event.requests as readonly unknown[]).length;
  view.following = null;
  // About ten actors receive twenty ticks a second, so ticks are only counted.
  if (event.type === 'tick') return;
  // Raft gets the same message next.
  if (event.type === 'heard') return;
  if (wants(view, target, 'event')) {
    const isInBudget = budget.take(`${target.sessionId} ${event.type}`);
    if (isInBudget) {
      view.following = target;
      view.inspector.event(target, redact(event), source === null ? {} : { source });
    }
  }
  for (const { way, peer, message } of peerMessagesOf(parts.self, target.systemId, event)) {
    if (way === 'sent') view.sent[message.type] = (view.sent[message.type] ?? 0) + 1;
    if (!parts.request.filter.kinds.includes('letter')) continue;
    const isInBudget = budget.take(`${way} ${peer} ${message.type}`);
    if (!isInBudget) continue;
    view.events.push({
      type: 'quorate.letter',
      createdAt: createdAt(view),
      way,
      peer: parts.nameOf(peer),
      message: inReleasedWords({ ...(redact(message) as object), type: message.type }),
    });
  }
}

/** A microstep with a target state is always reported; any other only if its message was. */
function observeStep(view: View, actor: InspectedActor, event: MicrostepEvent): void {
  if (!wants(view, actor, 'microstep') || !isMachine(actor)) return;
  const transitions = event._transitions.map(describeTransition);
  if (view.following !== actor && !transitions.some(({ targets }) => targets.length > 0)) return;
  view.events.push({
    type: 'quorate.microstep',
    sessionId: actor.sessionId,
    rootId: view.parts.root.sessionId,
    createdAt: createdAt(view),
    _version: '',
    event: { type: event.event.type },
    value: (event.snapshot as unknown as InspectedSnapshot).value ?? '',
    transitions,
  });
}

/** A change of state is reported at once, a change of context at the end of the frame. */
function observeSnapshot(view: View, actor: InspectedActor, event: { readonly type: string }): void {
  view.mailboxes.handled(actor);
  if (!isMachine(actor) || !wants(view, actor, 'snapshot')) return;
  const value = JSON.stringify(actor.getSnapshot().value);
  if (value === view.values.get(actor)) {
    view.changed.set(actor, event);
  } else {
    view.values.set(actor, value);
    reportSnapshot(view, actor, event);
  }
}

function reportSnapshot(view: View, actor: InspectedActor, { type }: { readonly type: string }): void {
  view.changed.delete(actor);
  const { status, value, context } = actor.getSnapshot();
  view.inspector.snapshot(actor, { status, value, context: redact(context) }, { event: { type } });
}

/** An actor that is no machine has no chart: its name is all that defines it. */
function withName(report: Named, names: ReadonlyMap<string, string>): object {
  const name = names.get(report.sessionId);
  if (report.type !== '@xstate.actor' || name === undefined) return report;
  return report.name === undefined
    ? { ...report, name, definition: JSON.stringify({ id: name }) }
    : { ...report, name };
}

interface Transition {
  readonly source: { readonly id: string };
  readonly target?: readonly { readonly id: string }[] | undefined;
  readonly guard?: unknown;
  readonly actions: readonly unknown[];
}

const describeTransition = (transition: unknown) => {
  const { source, target, guard, actions } = transition as Transition;
  return {
    source: source.id,
    targets: (target ?? []).map(({ id }) => id),
    guard: guardName(guard),
    actions: actions.map(actionName).filter((name) => name !== ''),
  };
};

interface ObservedMessage {
  readonly way: PeerMessageReport['way'];
  readonly peer: MemberId;
  readonly message: PeerMessage;
}

/** A `send` to the peers actor is outgoing. A Raft event from another member is incoming. */
function peerMessagesOf(
  self: MemberId,
  systemId: string | undefined,
  event: { readonly type: string },
): readonly ObservedMessage[] {
  if (systemId === 'peers' && event.type === 'send' && 'messages' in event) {
    return (event.messages as readonly Outgoing[]).map(({ to, message }) => ({ way: 'sent', peer: to, message }));
  }
  if (systemId !== 'raft' || !('from' in event) || event.from === self) return [];
  const message = event as PeerMessage;
  return [{ way: 'heard', peer: message.from, message }];
}
