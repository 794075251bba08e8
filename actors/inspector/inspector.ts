/**
 * The actor that serves inspections and drills. An *inspection* streams the actors' activity to a client for a limited
 * time, in messages called *frames* (inspection.ts). A *drill* is a fault that a client orders on purpose, such as
 * pausing this member (drills.ts).
 */
import type { AnyActorScope } from 'xstate';
import type { BriefSummary } from '../../common/api/actor-summaries.js';
import { unreachable } from '../../common/base/invariant.js';
import { limits } from '../../common/limits.js';
import type { ClusterId } from '../../common/raft-types.js';
import { denial } from '../../machines/permission-checks.js';
import type { InspectionStream } from '../../transport/ports/client-api.js';
import type { Self } from '../../transport/ports/peers.js';
import { type Actor, fromClass } from '../shared/actor.js';
import { postIfOpen } from '../shared/messages/dispatch.js';
import type { InspectorMessage } from '../shared/messages/inspector.js';
import type { NodePorts, Owner } from '../shared/ports.js';
import type { InspectorView } from '../shared/views/views.js';
import { runDrill } from './drills.js';
import type { InspectedActor } from './inspected-actor.js';
import { type FrameContent, Inspection } from './inspection.js';
import { lineReader, memberName, memberSummaryOf } from './member-summary.js';
import { summaryCollector } from './summaries.js';

export interface InspectorInput {
  readonly ports: Pick<NodePorts, 'kv' | 'peers' | 'drill' | 'host' | 'vitals' | 'clock' | 'logger'>;
  readonly owner: Pick<Owner, 'inspected'>;
  readonly self: Self;
  readonly cluster: ClusterId;
}

type XStateSystem = AnyActorScope['system'];
type ConnectionChart = InspectedActor & { readonly system: XStateSystem };
type Opened = Extract<InspectorMessage, { readonly type: 'opened' }>;

const CLOSING = 'the member is shutting down';

class Inspector implements Actor<InspectorMessage> {
  readonly view: InspectorView = { inspections: () => this.#open.size };
  /** The open inspections, by stream. The value is null until the inspection begins. */
  readonly #open = new Map<InspectionStream, { readonly inspection: Inspection; end(why: string): void } | null>();
  readonly #collectSummaries;
  #wasInspected = false;

  constructor(
    private readonly input: InspectorInput,
    private readonly system: XStateSystem,
  ) {
    this.#collectSummaries = summaryCollector(system, input.ports);
  }

  handle(message: InspectorMessage): void {
    switch (message.type) {
      case 'opened':
        this.#open.set(message.stream, null);
        if (this.#open.size === 1) this.#announce(true);
        this.#logFirstInspection();
        // Deferred, so that the actors' initial snapshots are taken while no actor is running.
        return this.input.ports.clock.soon(() => this.#begin(message));
      case 'gone':
        this.#open.get(message.stream)?.end(CLOSING);
        return this.#forget(message.stream);
      case 'drill':
        return message.answer(runDrill({ ...this.input, system: this.system }, message, (why) => this.#endAll(why)));
      default:
        return unreachable(message);
    }
  }

  close(): void {
    this.#endAll(CLOSING);
    this.input.owner.inspected(null);
  }

  summary(): BriefSummary {
    const drills = this.input.ports.drill === null ? 'off' : 'allowed';
    return { state: 'reporting', queued: 0, facts: { 'open inspections': this.#open.size, drills } };
  }

  #logFirstInspection(): void {
    if (this.#wasInspected) return;
    this.#wasInspected = true;
    this.input.ports.logger.info('starting the first inspection', { code: 'first-inspection' });
  }

  #endAll(why: string): void {
    for (const open of this.#open.values()) open?.end(why);
  }

  /** During an inspection, Raft's reported steps go through XState, and `log` and `apply` keep a history. */
  #announce(isOn: boolean): void {
    this.input.owner.inspected(isOn ? () => this.#wantsRaftSteps() : null);
    postIfOpen(this.system, 'log', { type: 'inspected', isOn });
    postIfOpen(this.system, 'apply', { type: 'inspected', isOn });
  }

  #forget(stream: InspectionStream): void {
    const wasOpen = this.#open.delete(stream);
    if (wasOpen && this.#open.size === 0) this.#announce(false);
  }

  #wantsRaftSteps(): boolean {
    for (const open of this.#open.values()) if (open?.inspection.wantsRaftSteps) return true;
    return false;
  }

  /** Sends frames until the time is over, the client has gone or the node closes. */
  #begin({ stream, request, principal }: Opened): void {
    // The client may have gone, or the actor stopped, meanwhile.
    const root = this.system.get('node') as unknown as InspectedActor | undefined;
    if (root === undefined || !this.#open.has(stream)) return;
    const { ports, self, cluster } = this.input;
    const { clock } = ports;
    const connections = (ports.peers.charts ?? []) as readonly ConnectionChart[];
    const inspection = new Inspection({
      root,
      connections,
      request,
      frames_per_second: 1_000 / limits.inspection_frame_ms,
      self: self.member.id,
      nameOf: (id) => memberName(this.system, id),
      summary: (requests) => memberSummaryOf(this.system, ports, cluster, requests),
      newLines: lineReader(ports),
      actorSummaries: this.#collectSummaries,
      wall_ms: () => clock.wall_ms(),
    });
    const systems = [this.system, ...connections.map((chart) => chart.system)];
    const subscriptions = systems.map((each) => each.inspect((event) => inspection.observe(event)));
    const until_ms = clock.now_ms() + request.for_ms;
    let timer: unknown = null;
    /** [safety] A client that has lost its permission does not get the events since the last frame. */
    const end = (why: string, withEvents = true): void => {
      for (const subscription of subscriptions) subscription.unsubscribe();
      clock.clearTimeout(timer);
      this.#sendFrame(stream, withEvents ? inspection.frame() : { events: [], untold: 0 }, why);
      stream.close();
      this.#forget(stream);
    };
    const next = (): void => {
      const denied = denial(ports.kv, principal, { op: 'inspect.start', body: null });
      if (denied !== null) return end(denied.message, false);
      if (clock.now_ms() >= until_ms) return end('the inspection reached its time limit');
      this.#sendFrame(stream, inspection.frame(), '');
      timer = clock.setTimeout(next, limits.inspection_frame_ms);
    };
    this.#open.set(stream, { inspection, end });
    // The first frame is sent in a later turn of the event loop, so that requests are served in between.
    timer = clock.setTimeout(next, 0);
  }

  #sendFrame(stream: InspectionStream, content: FrameContent, ended: string): void {
    const { ports, self } = this.input;
    stream.send({
      member: self.member.name,
      life: String(self.epoch),
      at_ms: ports.clock.wall_ms(),
      ...content,
      drill: ports.drill !== null,
      ended,
    });
  }
}

export const inspectorActor = fromClass(Inspector);
