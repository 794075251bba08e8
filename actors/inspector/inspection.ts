/**
 * An *inspection* shows one client what a member's actors do. This file turns XState's inspection events into reports,
 * and collects them in *frames*: the messages of bounded size that the client gets at a fixed rate.
 *
 * A *microstep* is one transition of a statechart. An actor is *lasting* if it has a system id or is a statechart, and
 * only such actors are reported. In the reports, a *letter* is a message, and the *standing* is the member's summary.
 */
import type { InspectionEvent } from 'xstate';
import type { ActorSummaries } from '../../common/api/actor-summaries.js';
import type {
  EventReport,
  Inspected,
  InspectionKind,
  InspectionRequest,
  MailboxesReport,
  MemberSummaryReport,
  PeerMessageReport,
  ReportedLine,
  SnapshotOf,
} from '../../common/api/inspection.js';
import { inFeedWords, asFeedMessage } from '../../common/compat/feed-names.js';
import type { MemberId, PeerMessage } from '../../common/raft-types.js';
import type { PendingRequest } from '../../transport/ports/client-api.js';
import type { Outgoing } from '../../transport/ports/peers.js';
import { isHousekeeping } from '../shared/services/housekeeping.js';
import {
  describeTransition,
  feedNameOf,
  type InspectedActor,
  type InspectedSnapshot,
  isLasting,
  isMachine,
  nearestLasting,
} from './inspected-actor.js';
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
  summary(
    requests: number,
  ): Omit<MemberSummaryReport, 'type' | 'createdAt' | 'client_requests' | 'sent' | 'actors'> | null;
  actorSummaries(isWanted: (actor: string) => boolean): Partial<ActorSummaries>;
  newLines(): readonly ReportedLine[];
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
  /** The prefix of this inspection's message ids, which keeps them distinct from those of other inspections. */
  readonly #id: string;
  #reported = 0;
  #requests = 0;
  #clientRequests = 0;
  #frames = 0;
  /** The role and the leader in the last summary. */
  #place = '';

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
      const message = asFeedMessage(actor.systemId, event.event);
      this.#observeMessage(actor, event.sourceRef as InspectedActor | undefined, message);
    } else if (event.type === '@xstate.microstep') {
      this.#observeStep(actor, event);
    } else if (event.type === '@xstate.snapshot') {
      this.#observeSnapshot(actor, asFeedMessage(actor.systemId, event.event));
    } else if (event.type === '@xstate.actor') {
      // An actor has no snapshot while it is being created.
      queueMicrotask(() => this.#announce(actor));
    }
  }

  /** Whether Raft's microsteps that do not change its state would be reported now. */
  get wantsRaftSteps(): boolean {
    return this.#lastReceiver?.systemId === 'raft';
  }

  /** Ends the current frame, and begins the next. Call it only while no actor is running. */
  frame(): FrameContent {
    for (const [actor, message] of this.#changed) this.#reportSnapshot(actor, message);
    const { boxes } = this.#mailboxes;
    if (boxes.length > 0) this.#events.push({ type: 'quorate.mailboxes', createdAt: this.#now(), boxes });
    this.#reportSummary();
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
    // Raft receives the same peer message next, and it is reported then.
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
      message: inFeedWords({ ...(redact(message) as object), type: message.type }),
    });
  }

  /** A microstep with a target state is always reported. Any other is reported only if its message was. */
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

  /**
   * The actors' summaries and the log lines go inside the member's, because an inspector fails on an event type that it
   * lacks. A new line or a new state of Raft is sent with a summary at once, so that a frame is of one moment.
   */
  #reportSummary(): void {
    const summary = this.input.summary(this.#requests);
    if (summary === null) return;
    const logged = this.input.newLines();
    const place = `${summary.role} ${summary.leader}`;
    if (this.#frames % SUMMARY_EVERY_FRAMES !== 0 && logged.length === 0 && place === this.#place) return;
    this.#place = place;
    const actors = this.input.actorSummaries((name) => this.#wants(name, 'snapshot'));
    this.#events.push({
      type: 'quorate.standing',
      createdAt: this.#now(),
      ...summary,
      client_requests: this.#clientRequests,
      sent: { ...this.#sent },
      actors,
      ...(logged.length > 0 && { logged }),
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

/** A `send` to the peers actor is an outgoing message. A Raft event from another member is an incoming message. */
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

/** The share of a frame's budget that one kind of event may use. */
const SHARE = 0.2;

/**
 * Limits the rate of reported events. A frame's unused budget is saved for up to a second, so a burst on a quiet
 * member is reported whole. Each kind gets a share of a frame, so a flood of one kind does not hide the others.
 */
class EventBudget {
  readonly #taken = new Map<string, number>();
  #sum = 0;
  #refused = 0;
  /** The budget of the current frame. */
  #events_max: number;

  constructor(
    private readonly per_second: number,
    private readonly frames_per_second: number,
  ) {
    this.#events_max = per_second;
  }

  /** Returns how many events were left out of the frame. */
  endFrame(): number {
    const refused = this.#refused;
    const saved = Math.max(0, this.#events_max - this.#sum);
    this.#events_max = Math.min(this.per_second, saved + this.per_second / this.frames_per_second);
    this.#taken.clear();
    this.#sum = 0;
    this.#refused = 0;
    return refused;
  }

  /** Returns false if the frame has no space for another event of this kind. */
  take(kind: string): boolean {
    const share = Math.max(2, Math.floor(this.#events_max * SHARE));
    const before = this.#taken.get(kind) ?? 0;
    if ((this.#sum >= this.#events_max || before >= share) && before > 0) {
      this.#refused++;
      return false;
    }
    this.#taken.set(kind, before + 1);
    this.#sum++;
    return true;
  }
}

interface Box {
  readonly sessionId: string;
  readonly sourceId: string | null;
  readonly letter: string;
  count: number;
  waiting_max: number;
}

/**
 * Counts one frame's messages between actors, and how many are queued. A message does not name its sender, but actors
 * run synchronously, so the sender is the actor that is running when the message arrives.
 */
class Mailboxes {
  /** The actors that are handling a message, the innermost last. */
  readonly #working: InspectedActor[] = [];
  readonly #waiting = new Map<InspectedActor, number>();
  readonly #boxes = new Map<string, Box>();

  get boxes(): MailboxesReport['boxes'] {
    return [...this.#boxes.values()];
  }

  /** Counts a message and returns its sender, or null if it came from outside the actor system. */
  arrives(target: InspectedActor, given: InspectedActor | undefined, letter: string): InspectedActor | null {
    const source = given ?? this.#working.at(-1) ?? null;
    const isBusy = this.#working.includes(target);
    if (isBusy) this.#waiting.set(target, (this.#waiting.get(target) ?? 0) + 1);
    else this.#working.push(target);
    const { sessionId } = target;
    const sourceId = source?.sessionId ?? null;
    const name = `${sessionId} ${sourceId} ${letter}`;
    const box = this.#boxes.get(name) ?? { sessionId, sourceId, letter, count: 0, waiting_max: 0 };
    this.#boxes.set(name, box);
    box.count++;
    box.waiting_max = Math.max(box.waiting_max, this.#waiting.get(target) ?? 0);
    return source;
  }

  /** The actor has finished its current message. */
  handled(target: InspectedActor): void {
    const left = this.#waiting.get(target) ?? 0;
    if (left > 0) this.#waiting.set(target, left - 1);
    else if (this.#working.at(-1) === target) this.#working.pop();
  }
}
