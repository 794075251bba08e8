/**
 * Merges all members' inspections into one stream: it finds the members, starts an inspection at each, restarts those
 * that end, and reports how long a member has been silent.
 */
import type { ActorReport, Drill, InspectionFrame, MemberSummaryReport } from '../../machines/common/api/inspection.js';
import { fromText, toText } from '../../machines/common/base/bytes.js';
import type { Clock } from '../../machines/common/base/clock.js';
import { LinkError } from '../../transport/ports/link.js';
import { DISCOVERY_SUBJECT, readMemberInfo } from '../../transport/wire/member-info.js';
import { memberSubject } from '../../transport/subjects.js';
import { errorText } from '../error-text.js';
import type { Examiner } from './examiner.js';
import type { FeedMessage, PutAnswer } from './feed.js';
import type { UserLink } from './login.js';
import { requestDrill, putHello } from './orders.js';

export interface Relay {
  /** Whether a page is open; members are inspected and examined only then. */
  watched(anybody: boolean): void;
  /** The current state, for a page that connects later. */
  known(): readonly FeedMessage[];
  drill(member: string, drill: Drill, for_ms: number): Promise<string>;
  /** Writes the inspector's own key. */
  put(): Promise<PutAnswer>;
  close(): void;
}

const LOOK_EVERY_MS = 1_000;
const TICK_EVERY_MS = 500;
const ANSWERS_WITHIN_MS = 500;
const SILENT_AFTER_MS = 1_500;
const INSPECT_FOR_MS = 600_000;
const NO_HEADERS: ReadonlyMap<string, string> = new Map();

interface TrackedMember {
  readonly name: string;
  /** The time of its last report; -Infinity: none since a page was opened. */
  reported_ms: number;
  drill: boolean;
  /** Null: none is under way. */
  stop: (() => void) | null;
  requested_ms: number;
  known: Known | null;
}

/** The current actors of one run of a member. */
interface Known {
  readonly life: string;
  at_ms: number;
  readonly actors: Map<string, ActorReport>;
  summary: MemberSummaryReport | null;
}

interface Watch {
  readonly link: UserLink;
  readonly cluster: string;
  readonly clock: Clock;
  readonly trackedMembers: Map<string, TrackedMember>;
  readonly broadcast: (message: FeedMessage) => void;
  trouble: string;
  /** Why the members refuse their inspections; empty: they do not. */
  refusal: string;
  watched: boolean;
  closed: boolean;
}

export function openRelay(
  link: UserLink,
  cluster: string,
  clock: Clock,
  examiner: Examiner,
  broadcast: (message: FeedMessage) => void,
): Relay {
  const watch: Watch = {
    link,
    cluster,
    clock,
    trackedMembers: new Map(),
    broadcast,
    trouble: '',
    refusal: '',
    watched: false,
    closed: false,
  };
  let looking: unknown;
  let beating: unknown;
  const look = (): void => {
    void findMembers(watch)
      .catch((error: unknown) => reportTrouble(watch, errorText(error)))
      .then(() => {
        if (watch.closed) return;
        if (watch.watched) for (const tracked of watch.trackedMembers.values()) keepInspecting(watch, tracked);
        looking = clock.setTimeout(look, LOOK_EVERY_MS);
      });
  };
  const tick = (): void => {
    if (watch.watched) broadcast(membersOf(watch));
    beating = clock.setTimeout(tick, TICK_EVERY_MS);
  };
  look();
  tick();
  return {
    watched: (anybody) => {
      watch.watched = anybody;
      examiner.watched(anybody);
      for (const tracked of watch.trackedMembers.values()) {
        if (anybody) keepInspecting(watch, tracked);
        else forget(tracked);
      }
    },
    known: () => [
      membersOf(watch),
      ...[...watch.trackedMembers.values()].flatMap(knownOf),
      ...troubleOf(watch),
      ...examiner.known(),
    ],
    drill: (member, drill, for_ms) => requestDrill(link, cluster, member, drill, for_ms),
    put: () => putHello(link, cluster, clock),
    close: () => {
      watch.closed = true;
      examiner.watched(false);
      clock.clearTimeout(looking);
      clock.clearTimeout(beating);
      for (const tracked of watch.trackedMembers.values()) tracked.stop?.();
    },
  };
}

function membersOf({ cluster, trackedMembers, clock }: Watch): FeedMessage {
  const members = [...trackedMembers.values()].map(({ name, reported_ms, drill }) => {
    const silent_ms = clock.now_ms() - reported_ms;
    return { name, heard: silent_ms <= SILENT_AFTER_MS, silent_ms: silent_ms === Infinity ? null : silent_ms, drill };
  });
  members.sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
  return { kind: 'members', cluster, members };
}

const troubleOf = ({ trouble }: Watch): readonly FeedMessage[] =>
  trouble === '' ? [] : [{ kind: 'trouble', text: trouble }];

/** As one frame, numbered before all others. */
function knownOf({ name, drill, known }: TrackedMember): readonly FeedMessage[] {
  if (known === null) return [];
  const { life: runId, at_ms, actors, summary } = known;
  const events = [...actors.values(), ...(summary === null ? [] : [summary])];
  return [
    { kind: 'frame', frame: { number: 0, member: name, life: runId, at_ms, events, untold: 0, drill, ended: '' } },
  ];
}

function forget(tracked: TrackedMember): void {
  tracked.stop?.();
  tracked.reported_ms = -Infinity;
  tracked.known = null;
}

function reportTrouble(watch: Watch, text: string): void {
  if (watch.closed || watch.trouble === text) return;
  watch.trouble = text;
  watch.broadcast({ kind: 'trouble', text });
}

/** Finds members by NATS service discovery. A member that was found stays in the list. */
async function findMembers(watch: Watch): Promise<void> {
  const { link, cluster, trackedMembers } = watch;
  const before = trackedMembers.size;
  const receive = (body: Uint8Array): void => {
    const { cluster: of, member: name } = readMemberInfo(body);
    if (of !== cluster || name === undefined || trackedMembers.has(name)) return;
    trackedMembers.set(name, {
      name,
      reported_ms: -Infinity,
      drill: false,
      stop: null,
      requested_ms: -Infinity,
      known: null,
    });
  };
  try {
    const question = new Uint8Array(0);
    await link.requestMany(DISCOVERY_SUBJECT, question, NO_HEADERS, ANSWERS_WITHIN_MS, ({ body }) => {
      receive(body);
      return 'more';
    });
  } catch (error) {
    // Discovery always ends by timing out.
    if (!(error instanceof LinkError) || error.reason === 'denied') throw error;
    if (error.reason === 'disconnected') return reportTrouble(watch, 'no connection to the NATS servers');
  }
  if (trackedMembers.size === 0)
    return reportTrouble(watch, `no member of a cluster ${JSON.stringify(cluster)} answers`);
  reportTrouble(watch, watch.refusal);
  if (trackedMembers.size > before) watch.broadcast(membersOf(watch));
}

/** Keeps one inspection per member: a new one starts when the last has ended or fallen silent. */
function keepInspecting(watch: Watch, tracked: TrackedMember): void {
  const now_ms = watch.clock.now_ms();
  const silent = now_ms - Math.max(tracked.reported_ms, tracked.requested_ms) > SILENT_AFTER_MS;
  if (tracked.stop !== null && !silent) return;
  tracked.stop?.();
  tracked.requested_ms = now_ms;
  const body = fromText(JSON.stringify({ for_ms: INSPECT_FOR_MS }));
  const stream = watch.link.stream(memberSubject(watch.cluster, tracked.name, 'inspect.start'), body, NO_HEADERS, {
    message: (message) => receiveFrame(watch, tracked, message.body),
    ended: () => (tracked.stop = null),
  });
  tracked.stop = () => {
    tracked.stop = null;
    stream.close();
  };
}

function receiveFrame(watch: Watch, tracked: TrackedMember, body: Uint8Array): void {
  const frame = JSON.parse(toText(body) ?? '{}') as InspectionFrame | { readonly error: { readonly message: string } };
  watch.refusal = watch.link.refused('error' in frame ? frame.error.message : frame.ended);
  if (watch.refusal !== '') reportTrouble(watch, watch.refusal);
  if ('error' in frame) return tracked.stop?.();
  const now_ms = watch.clock.now_ms();
  const changed = now_ms - tracked.reported_ms > SILENT_AFTER_MS || tracked.drill !== frame.drill;
  tracked.reported_ms = now_ms;
  tracked.drill = frame.drill;
  remember(tracked, frame);
  if (changed) watch.broadcast(membersOf(watch));
  watch.broadcast({ kind: 'frame', frame });
  if (frame.ended !== '') tracked.stop?.();
}

function remember(tracked: TrackedMember, { life: runId, at_ms, events }: InspectionFrame): void {
  const known =
    tracked.known?.life === runId
      ? tracked.known
      : { life: runId, at_ms, actors: new Map<string, ActorReport>(), summary: null };
  tracked.known = known;
  known.at_ms = at_ms;
  for (const event of events) {
    if (event.type === '@xstate.actor') known.actors.set(event.sessionId, event);
    else if (event.type === 'quorate.standing') known.summary = event;
    else if (event.type === '@xstate.snapshot') {
      const actor = known.actors.get(event.sessionId);
      if (actor !== undefined) known.actors.set(event.sessionId, { ...actor, snapshot: event.snapshot });
    }
  }
}
