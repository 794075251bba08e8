/**
 * The actor that serves inspections, which stream the activity of this node's actors for a limited time, and drills.
 */
import type { InspectionEvent } from 'xstate';
import { unreachable } from '../../common/base/invariant.js';
import { limits } from '../../common/limits.js';
import type { ClusterId } from '../../common/raft-types.js';
import { denial } from '../../machines/permission-checks.js';
import type { InspectionStream } from '../../transport/ports/client-api.js';
import type { Self } from '../../transport/ports/peers.js';
import { runDrill } from './drills.js';
import type { InspectedActor } from './inspected-actor.js';
import { type CreateInspector, type FrameContent, Inspection } from './inspection.js';
import { postIfOpen, type System } from '../shared/messages/dispatch.js';
import type { InspectorMessage } from '../shared/messages/inspector.js';
import type { NodePorts, Owner } from '../shared/ports.js';
import type { InspectorView } from '../shared/views/inspector.js';
import { withView } from '../shared/views/with-view.js';
import { memberName, memberSummaryOf } from './member-summary.js';
import { offerSummary, summariesNow } from '../shared/views/summaries.js';

export interface InspectorInput {
  readonly ports: Pick<NodePorts, 'kv' | 'peers' | 'drill' | 'clock' | 'logger'>;
  readonly owner: Pick<Owner, 'inspected'>;
  readonly self: Self;
  readonly cluster: ClusterId;
}

/** The actor system with XState's inspection hook. */
interface OpenSystem extends System {
  inspect(observer: (event: InspectionEvent) => void): { unsubscribe(): void };
}

type ConnectionChart = InspectedActor & { readonly system: OpenSystem };

interface InspectorState extends InspectorInput {
  readonly system: OpenSystem;
  /** The open inspections, each with the function that ends it. */
  readonly open: Map<InspectionStream, (why: string) => void>;
}

const CLOSING = 'the member is shutting down';

export const inspectorActor = withView({
  open: (input: InspectorInput, system): InspectorState => ({
    ...input,
    system: system as OpenSystem,
    open: new Map(),
  }),
  view: ({ open }): InspectorView => ({ inspections: () => open.size }),
  start: ({ system, open, ports }) =>
    offerSummary(system, 'inspector', () => ({
      state: 'reporting',
      queued: 0,
      facts: { 'open inspections': open.size, drills: ports.drill === null ? 'off' : 'allowed' },
    })),
  handle,
  close: (state) => {
    endAll(state, CLOSING);
    state.owner.inspected(false);
  },
});

const endAll = ({ open }: InspectorState, why: string): void => open.forEach((end) => end(why));

/** While a node is inspected, Raft takes no direct steps, and two actors keep a history for their summaries. */
function announce({ owner, system }: InspectorState, isOn: boolean): void {
  owner.inspected(isOn);
  postIfOpen(system, 'log', { type: 'inspected', isOn });
  postIfOpen(system, 'apply', { type: 'inspected', isOn });
}

function forget(state: InspectorState, stream: InspectionStream): void {
  const wasOpen = state.open.delete(stream);
  if (wasOpen && state.open.size === 0) announce(state, false);
}

function handle(state: InspectorState, message: InspectorMessage): void {
  switch (message.type) {
    case 'opened':
      state.open.set(message.stream, () => undefined);
      if (state.open.size === 1) announce(state, true);
      // Loaded on first use, because most nodes are never inspected.
      import('@statelyai/inspect').then(
        ({ createInspector }) => begin(state, message, createInspector as unknown as CreateInspector),
        (error: unknown) => rejectInspection(state, message.stream, error),
      );
      return;
    case 'gone':
      state.open.get(message.stream)?.(CLOSING);
      return forget(state, message.stream);
    case 'drill':
      return message.answer(runDrill(state, message, (why) => endAll(state, why)));
    default:
      return unreachable(message);
  }
}

/** Loading fails, for example, while no file descriptor is free. The node can do without inspections. */
function rejectInspection(state: InspectorState, stream: InspectionStream, error: unknown): void {
  if (!state.open.has(stream)) return;
  forget(state, stream);
  sendFrame(state, stream, { events: [], untold: 0 }, `the member failed to load its inspector: ${String(error)}`);
  stream.close();
}

/** Sends frames until the time is over, the client has gone or the node closes. */
function begin(
  state: InspectorState,
  { stream, request, principal }: Extract<InspectorMessage, { readonly type: 'opened' }>,
  createInspector: CreateInspector,
): void {
  // The client may have gone, or the actor stopped, while the library was loading.
  const root = state.system.get('node') as unknown as InspectedActor | undefined;
  if (root === undefined || !state.open.has(stream)) return;
  const { ports, self, system } = state;
  const { clock } = ports;
  const connections = (ports.peers.charts ?? []) as readonly ConnectionChart[];
  const inspection = new Inspection({
    root,
    connections,
    request,
    createInspector,
    frames_per_second: 1_000 / limits.inspection_frame_ms,
    self: self.member.id,
    nameOf: (id) => memberName(system, id),
    summary: (requests) => memberSummaryOf(system, ports, state.cluster, requests),
    actorSummaries: (isWanted) => summariesNow(system, ports.logger, isWanted),
    wall_ms: () => clock.wall_ms(),
  });
  const systems = [system, ...connections.map((chart) => chart.system)];
  const subscriptions = systems.map((each) => each.inspect((event) => inspection.observe(event)));
  const until_ms = clock.now_ms() + request.for_ms;
  let timer: unknown = null;
  /** [safety] Without its right, the client does not get the events since the last frame. */
  const end = (why: string, withEvents = true): void => {
    for (const subscription of subscriptions) subscription.unsubscribe();
    clock.clearTimeout(timer);
    sendFrame(state, stream, withEvents ? inspection.frame() : { events: [], untold: 0 }, why);
    stream.close();
    forget(state, stream);
  };
  const next = (): void => {
    const denied = denial(ports.kv, principal, { op: 'inspect.start', body: null });
    if (denied !== null) return end(denied.message, false);
    if (clock.now_ms() >= until_ms) return end('the inspection reached its time limit');
    sendFrame(state, stream, inspection.frame(), '');
    timer = clock.setTimeout(next, limits.inspection_frame_ms);
  };
  state.open.set(stream, (why) => end(why));
  next();
}

const sendFrame = (
  { ports, self }: InspectorState,
  stream: InspectionStream,
  content: FrameContent,
  ended: string,
): boolean =>
  stream.send({
    member: self.member.name,
    life: String(self.epoch),
    at_ms: ports.clock.wall_ms(),
    ...content,
    drill: ports.drill !== null,
    ended,
  });
