/** One inspection of a running actor system: turns XState's inspection events into frames of bounded size. */
import type { InspectionEvent } from 'xstate';
import type { ActorSummaries } from '../../common/api/actor-summaries.js';
import type {
  EventReport,
  Inspected,
  InspectionKind,
  InspectionRequest,
  MemberSummaryReport,
  PeerMessageReport,
  SnapshotOf,
} from '../../common/api/inspection.js';
import { inReleasedWords, withReleasedType } from '../../common/compat/feed-names.js';
import type { MemberId, PeerMessage } from '../../common/raft-types.js';
import type { PendingRequest } from '../../transport/ports/client-api.js';
import type { Outgoing } from '../../transport/ports/peers.js';
import { isHousekeeping } from '../shared/services/housekeeping.js';
import { EventBudget } from './event-budget.js';
import {
  describeTransition,
  feedNameOf,
  type InspectedActor,
  type InspectedSnapshot,
  isLasting,
  isMachine,
  nearestLasting,
} from './inspected-actor.js';
import { Mailboxes } from './mailboxes.js';
import { redact } from './redact.js';
import { actorReport, eventReport, snapshotReport } from './stately-reports.js';

interface Message {
  readonly type: string;
}

export interface InspectionInput {
  readonly root: InspectedActor;
  /** The charts of the connections to NATS. Each is an actor system of its own. */
  readonly connections: readonly InspectedActor[];
  readonly request: InspectionRequest;
  readonly frames_per_second: number;
  readonly self: MemberId;
  nameOf(member: MemberId): string;
  summary(requests: number): Omit<MemberSummaryReport, 'type' | 'createdAt'> | null;
  actorSummaries(isWanted: (actor: string) => boolean): Partial<ActorSummaries>;
  wall_ms(): number;
}

export interface FrameContent {
  readonly events: readonly Inspected[];
  /** How many events were left out. */
  readonly untold: number;
}

type MicrostepEvent = Extract<InspectionEvent, { type: '@xstate.microstep' }>;

const SUMMARY_EVERY_FRAMES = 2;

export class Inspection {
  readonly #budget: EventBudget;
  #mailboxes = new Mailboxes();
  /** The state of each machine when it was last reported, as JSON. */
  readonly #states = new Map<InspectedActor, string>();
  /** Machines whose context may have changed since it was reported, each with its last message. */
  readonly #changed = new Map<InspectedActor, Message>();
  /** How many messages went to other members, by type. */
  readonly #sent: Record<string, number> = {};
  /** The events of the next frame. */
  #events: Inspected[] = [];
  /** The receiver of the message just reported. Its microsteps are reported too. */
  #lastReceiver: InspectedActor | null = null;
  /** The ids of messages count up, and differ from those of other inspections. */
  readonly #id: string;
  #reported = 0;
  #requests = 0;
  #clientRequests = 0;
  #frames = 0;

  constructor(private readonly input: InspectionInput) {
    this.#id = this.#now();
    this.#budget = new EventBudget(input.request.filter.per_second, input.frames_per_second);
    for (const actor of [input.root, ...input.connections]) this.#announce(actor);
  }

  /** Takes the events of `system.inspect`. */
  observe(event: InspectionEvent): void {
    const actor = event.actorRef as InspectedActor;
    if (!isLasting(actor)) return;
    if (event.type === '@xstate.event') {
      const message = withReleasedType(actor.systemId, event.event);
      this.#observeMessage(actor, event.sourceRef as InspectedActor | undefined, message);
    } else if (event.type === '@xstate.microstep') {
      this.#observeStep(actor, event);
    } else if (event.type === '@xstate.snapshot') {
      this.#observeSnapshot(actor, withReleasedType(actor.systemId, event.event));
    } else if (event.type === '@xstate.actor') {
      // An actor has no snapshot while it is being created.
      queueMicrotask(() => this.#announce(actor));
    }
  }

  /** Whether the steps that Raft takes within its state would be reported now. */
  get wantsRaftSteps(): boolean {
    return this.#lastReceiver?.systemId === 'raft';
  }

  /** Ends the current frame, and begins the next. Call it only while no actor is running. */
  frame(): FrameContent {
    for (const [actor, message] of this.#changed) this.#reportSnapshot(actor, message);
    const { boxes } = this.#mailboxes;
    if (boxes.length > 0) this.#events.push({ type: 'quorate.mailboxes', createdAt: this.#now(), boxes });
    if (this.#frames % SUMMARY_EVERY_FRAMES === 0) this.#reportSummary();
    this.#frames++;
    const frame = { events: this.#events, untold: this.#budget.endFrame() };
    this.#events = [];
    // This also forgets an actor that threw, and so never reported its message as handled.
    this.#mailboxes = new Mailboxes();
    return frame;
  }

  /** Reports the actor and its descendants. */
  #announce(actor: InspectedActor): void {
    const { value, children = {} } = actor.getSnapshot();
    if (value !== undefined) this.#states.set(actor, JSON.stringify(value));
    this.#events.push(actorReport(actor, redactedSnapshot(actor), this.#now()));
    for (const child of Object.values(children)) {
      if (child !== undefined && isLasting(child)) this.#announce(child);
    }
  }

  #observeMessage(target: InspectedActor, sender: InspectedActor | undefined, message: Message): void {
    const source = this.#mailboxes.arrives(target, sender && nearestLasting(sender), message.type);
    if (target.systemId === 'requests' && 'requests' in message) {
      const requests = message.requests as readonly PendingRequest[];
      this.#requests += requests.length;
      if (message.type === 'arrived') this.#clientRequests += requests.filter((each) => !isHousekeeping(each)).length;
    }
    this.#lastReceiver = null;
    // About ten actors receive twenty ticks a second, so ticks are only counted.
    if (message.type === 'tick') return;
    // Raft gets the same message next.
    if (message.type === 'heard') return;
    if (this.#wants(feedNameOf(target), 'event')) this.#reportMessage(target, source, message);
    for (const observed of peerMessagesOf(this.input.self, target.systemId, message)) {
      this.#observePeerMessage(observed);
    }
  }

  #reportMessage(target: InspectedActor, source: InspectedActor | null, message: Message): void {
    const isInBudget = this.#budget.take(`${target.sessionId} ${message.type}`);
    if (!isInBudget) return;
    this.#lastReceiver = target;
    this.#reported++;
    const report = { source, event: redact(message) as EventReport['event'], id: `${this.#id}.${this.#reported}` };
    this.#events.push(eventReport(target, report, this.#now()));
  }

  #observePeerMessage({ way, peer, message }: ObservedMessage): void {
    if (way === 'sent') this.#sent[message.type] = (this.#sent[message.type] ?? 0) + 1;
    if (!this.input.request.filter.kinds.includes('letter')) return;
    const isInBudget = this.#budget.take(`${way} ${peer} ${message.type}`);
    if (!isInBudget) return;
    this.#events.push({
      type: 'quorate.letter',
      createdAt: this.#now(),
      way,
      peer: this.input.nameOf(peer),
      message: inReleasedWords({ ...(redact(message) as object), type: message.type }),
    });
  }

  /** A microstep with a target state is always reported; any other only if its message was. */
  #observeStep(actor: InspectedActor, event: MicrostepEvent): void {
    if (!isMachine(actor) || !this.#wants(feedNameOf(actor), 'microstep')) return;
    const transitions = event._transitions.map(describeTransition);
    const hasTarget = transitions.some(({ targets }) => targets.length > 0);
    if (!hasTarget && this.#lastReceiver !== actor) return;
    this.#events.push({
      type: 'quorate.microstep',
      sessionId: actor.sessionId,
      rootId: this.input.root.sessionId,
      createdAt: this.#now(),
      _version: '',
      event: { type: event.event.type },
      value: (event.snapshot as unknown as InspectedSnapshot).value ?? '',
      transitions,
    });
  }

  /** A change of state is reported at once, a change of context at the end of the frame. */
  #observeSnapshot(actor: InspectedActor, message: Message): void {
    this.#mailboxes.handled(actor);
    if (!isMachine(actor) || !this.#wants(feedNameOf(actor), 'snapshot')) return;
    const state = JSON.stringify(actor.getSnapshot().value);
    if (state === this.#states.get(actor)) {
      this.#changed.set(actor, message);
    } else {
      this.#states.set(actor, state);
      this.#reportSnapshot(actor, message);
    }
  }

  #reportSnapshot(actor: InspectedActor, { type }: Message): void {
    this.#changed.delete(actor);
    this.#events.push(snapshotReport(actor, { snapshot: redactedSnapshot(actor), event: { type } }, this.#now()));
  }

  /** The actors' summaries are part of the member's, because released pages fail on an event that they do not know. */
  #reportSummary(): void {
    const summary = this.input.summary(this.#requests);
    if (summary === null) return;
    const actors = this.input.actorSummaries((name) => this.#wants(name, 'snapshot'));
    this.#events.push({
      type: 'quorate.standing',
      createdAt: this.#now(),
      ...summary,
      client_requests: this.#clientRequests,
      sent: { ...this.#sent },
      actors,
    });
  }

  #wants(actor: string, kind: InspectionKind): boolean {
    const { kinds, actors } = this.input.request.filter;
    return kinds.includes(kind) && (actors.length === 0 || actors.includes(actor));
  }

  #now(): string {
    return String(this.input.wall_ms());
  }
}

function redactedSnapshot(actor: InspectedActor): SnapshotOf {
  const { status, value, context } = actor.getSnapshot();
  return { status, ...(value !== undefined && { value }), context: redact(context) };
}

interface ObservedMessage {
  readonly way: PeerMessageReport['way'];
  readonly peer: MemberId;
  readonly message: PeerMessage;
}

/** A `send` to the peers actor is outgoing. A Raft event from another member is incoming. */
function peerMessagesOf(
  self: MemberId,
  receiver: string | undefined,
  event: { readonly type: string },
): readonly ObservedMessage[] {
  if (receiver === 'peers' && event.type === 'send' && 'messages' in event) {
    return (event.messages as readonly Outgoing[]).map(({ to, message }) => ({ way: 'sent', peer: to, message }));
  }
  if (receiver !== 'raft' || !('from' in event) || event.from === self) return [];
  const message = event as PeerMessage;
  return [{ way: 'heard', peer: message.from, message }];
}
