/**
 * Merges all members' inspections into one stream: it finds the members, starts an inspection at each, restarts those
 * that end, and reports how long a member has been silent.
 */
import type { ActorReport, Drill, InspectionFrame, MemberSummaryReport } from '../common/api/inspection.js';
import { fromText, toText } from '../common/base/bytes.js';
import type { Clock } from '../common/base/clock.js';
import { errorText } from '../server/errors/error-text.js';
import { LinkError } from '../transport/ports/link.js';
import { memberSubject } from '../transport/subjects.js';
import { discoverMembers, DISCOVERY_SUBJECT, type MemberInfo } from '../transport/wire/member-info.js';
import type { ClientAliases } from './client-aliases.js';
import type { Examiner } from './examiner.js';
import type { FeedMessage, PutAnswer, Trouble } from './feed.js';
import type { UserLink } from './login.js';
import { putHello, requestDrill, requestStart } from './orders.js';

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
const TURN_MS = 250;
const SILENT_AFTER_MS = 1_500;
const INSPECT_FOR_MS = 600_000;
const NO_HEADERS: ReadonlyMap<string, string> = new Map();
const NO_TROUBLE: Trouble = { text: '' };

interface Inspection {
  close(): void;
}

interface TrackedMember {
  readonly name: string;
  /** The time of its last report; -Infinity: none since a page was opened. */
  reported_ms: number;
  drill: boolean;
  /** The inspection that sent the last report. It stays open in a silence: a paused member sends what it did next. */
  current: Inspection | null;
  /** An inspection that has not reported yet. A member that has restarted needs a new one. */
  attempt: Inspection | null;
  requested_ms: number;
  known: Known | null;
  /** Why the member or NATS rejected its last inspection. */
  refusal: Trouble | null;
}

interface Watch {
  readonly link: UserLink;
  readonly cluster: string;
  readonly clock: Clock;
  readonly aliases: ClientAliases;
  readonly trackedMembers: Map<string, TrackedMember>;
  readonly broadcast: (message: FeedMessage) => void;
  trouble: Trouble;
  watched: boolean;
  closed: boolean;
}

export function openRelay(
  link: UserLink,
  cluster: string,
  clock: Clock,
  examiner: Examiner,
  aliases: ClientAliases,
  broadcast: (message: FeedMessage) => void,
): Relay {
  const watch: Watch = {
    link,
    cluster,
    clock,
    aliases,
    trackedMembers: new Map(),
    broadcast,
    trouble: NO_TROUBLE,
    watched: false,
    closed: false,
  };
  let looking: unknown;
  let beating: unknown;
  const look = (): void => {
    void findMembers(watch)
      .catch((error: unknown) => reportTrouble(watch, denialOf(watch, error) ?? { text: errorText(error) }))
      .then(() => {
        if (watch.closed) return;
        inspectInTurns(watch);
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
      examiner.setWatched(anybody);
      if (anybody) inspectInTurns(watch);
      else for (const tracked of watch.trackedMembers.values()) forget(tracked);
    },
    known: () => [
      membersOf(watch),
      ...[...watch.trackedMembers.values()].flatMap(knownOf),
      ...troubleOf(watch),
      ...examiner.known(),
    ],
    drill: (member, drill, for_ms) =>
      drill === 'start'
        ? requestStart(link, cluster, member, [...watch.trackedMembers.keys()])
        : requestDrill(link, cluster, member, drill, for_ms),
    put: () => putHello(link, cluster, clock),
    close: () => {
      watch.closed = true;
      examiner.setWatched(false);
      clock.clearTimeout(looking);
      clock.clearTimeout(beating);
      for (const tracked of watch.trackedMembers.values()) keepOnly(tracked, null);
    },
  };
}

function membersOf({ link, cluster, trackedMembers, clock }: Watch): FeedMessage {
  const members = [...trackedMembers.values()].map(({ name, reported_ms, drill }) => {
    const silent_ms = clock.now_ms() - reported_ms;
    return { name, heard: silent_ms <= SILENT_AFTER_MS, silent_ms: silent_ms === Infinity ? null : silent_ms, drill };
  });
  members.sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
  return { kind: 'members', cluster, caller: link.caller, members };
}

const troubleOf = ({ trouble }: Watch): readonly FeedMessage[] =>
  trouble.text === '' ? [] : [{ kind: 'trouble', ...trouble }];

const knownOf = ({ name, drill, known }: TrackedMember): readonly FeedMessage[] =>
  known === null ? [] : [{ kind: 'frame', frame: frameOf(known, name, drill) }];

function keepOnly(tracked: TrackedMember, kept: Inspection | null): void {
  for (const each of [tracked.current, tracked.attempt]) if (each !== kept) each?.close();
  tracked.current = kept;
  tracked.attempt = null;
}

function forget(tracked: TrackedMember): void {
  keepOnly(tracked, null);
  tracked.reported_ms = -Infinity;
  tracked.known = null;
}

function reportTrouble(watch: Watch, trouble: Trouble): void {
  if (watch.closed || watch.trouble.text === trouble.text) return;
  watch.trouble = trouble;
  watch.broadcast({ kind: 'trouble', ...trouble });
}

const firstRefusal = ({ trackedMembers }: Watch): Trouble =>
  trackedMembers.values().find(({ refusal }) => refusal !== null)?.refusal ?? NO_TROUBLE;

function denialOf({ cluster }: Watch, error: unknown): Trouble | null {
  if (!(error instanceof LinkError) || error.reason !== 'denied') return null;
  const remedy =
    `Allow the inspector's NATS user to publish to ${DISCOVERY_SUBJECT} and ${cluster}.member.*.inspect.start, ` +
    'and to subscribe under its --inbox-prefix (docs/access.md). Then reload NATS.';
  return { text: errorText(error), remedy };
}

/** Finds members by NATS service discovery. A member that was found stays in the list. */
async function findMembers(watch: Watch): Promise<void> {
  const { link, cluster, trackedMembers } = watch;
  const before = trackedMembers.size;
  const receive = ({ cluster: of, member: name }: MemberInfo): 'more' => {
    if (of !== cluster || name === undefined || trackedMembers.has(name)) return 'more';
    trackedMembers.set(name, {
      name,
      reported_ms: -Infinity,
      drill: false,
      current: null,
      attempt: null,
      requested_ms: -Infinity,
      known: null,
      refusal: null,
    });
    return 'more';
  };
  try {
    await discoverMembers(link, ANSWERS_WITHIN_MS, receive);
  } catch (error) {
    // Discovery always ends by timing out.
    if (!(error instanceof LinkError) || error.reason === 'denied') throw error;
    if (error.reason === 'disconnected') return reportTrouble(watch, { text: 'not connected to NATS' });
  }
  if (trackedMembers.size === 0)
    return reportTrouble(watch, { text: `no member of cluster ${JSON.stringify(cluster)} responds` });
  reportTrouble(watch, firstRefusal(watch));
  if (trackedMembers.size > before) watch.broadcast(membersOf(watch));
}

/** An inspection's start costs its member CPU time. If all began at once, no quorum would be free for writes. */
function inspectInTurns(watch: Watch): void {
  for (const [turn, tracked] of [...watch.trackedMembers.values()].entries()) {
    watch.clock.setTimeout(() => {
      if (watch.watched && !watch.closed) keepInspecting(watch, tracked);
    }, turn * TURN_MS);
  }
}

/** Keeps one inspection per member: a new one starts when the last has ended or fallen silent. */
function keepInspecting(watch: Watch, tracked: TrackedMember): void {
  const now_ms = watch.clock.now_ms();
  if (tracked.current !== null && now_ms - tracked.reported_ms <= SILENT_AFTER_MS) return;
  if (tracked.attempt !== null && now_ms - tracked.requested_ms <= SILENT_AFTER_MS) return;
  // An inspection that is still open was not refused.
  if (tracked.attempt !== null) tracked.refusal = null;
  keepOnly(tracked, tracked.current);
  const inspection = { close: () => stream.close() };
  tracked.attempt = inspection;
  tracked.requested_ms = now_ms;
  const body = fromText(JSON.stringify({ for_ms: INSPECT_FOR_MS }));
  const stream = watch.link.stream(memberSubject(watch.cluster, tracked.name, 'inspect.start'), body, NO_HEADERS, {
    message: (message) => {
      keepOnly(tracked, inspection);
      receiveFrame(watch, tracked, message.body);
    },
    ended: (error) => {
      if (tracked.current === inspection) tracked.current = null;
      if (tracked.attempt === inspection) tracked.attempt = null;
      tracked.refusal = denialOf(watch, error);
    },
  });
}

function receiveFrame(watch: Watch, tracked: TrackedMember, body: Uint8Array): void {
  const frame = JSON.parse(toText(body) ?? '{}') as InspectionFrame | { readonly error: { readonly message: string } };
  tracked.refusal = watch.link.refused('error' in frame ? frame.error.message : frame.ended);
  if (tracked.refusal !== null) reportTrouble(watch, firstRefusal(watch));
  if ('error' in frame) return keepOnly(tracked, null);
  const now_ms = watch.clock.now_ms();
  const changed = now_ms - tracked.reported_ms > SILENT_AFTER_MS || tracked.drill !== frame.drill;
  tracked.reported_ms = now_ms;
  tracked.drill = frame.drill;
  const shown = watch.aliases.hide(frame);
  tracked.known = remember(tracked.known, shown);
  if (changed) watch.broadcast(membersOf(watch));
  watch.broadcast({ kind: 'frame', frame: shown });
  if (frame.ended === '') return;
  keepOnly(tracked, null);
  // An inspection that has reached its time limit is renewed before its member seems silent.
  if (now_ms - tracked.requested_ms > INSPECT_FOR_MS / 2 && tracked.refusal === null) keepInspecting(watch, tracked);
}

/* ---- a member's current actors, summed up from its frames for a page that connects later ---- */

/** The current actors of one run of a member. */
interface Known {
  readonly life: string;
  at_ms: number;
  readonly actors: Map<string, ActorReport>;
  summary: MemberSummaryReport | null;
}

function remember(before: Known | null, { life: runId, at_ms, events }: InspectionFrame): Known {
  const known =
    before?.life === runId ? before : { life: runId, at_ms, actors: new Map<string, ActorReport>(), summary: null };
  known.at_ms = at_ms;
  for (const event of events) {
    if (event.type === '@xstate.actor') known.actors.set(event.sessionId, event);
    else if (event.type === 'quorate.standing') known.summary = event;
    else if (event.type === '@xstate.snapshot') {
      const actor = known.actors.get(event.sessionId);
      if (actor !== undefined) known.actors.set(event.sessionId, { ...actor, snapshot: event.snapshot });
    }
  }
  return known;
}

/** Packs the known state into one frame. Its number 0 puts it before all real frames. */
function frameOf({ life: runId, at_ms, actors, summary }: Known, member: string, drill: boolean): InspectionFrame {
  const events = [...actors.values(), ...(summary === null ? [] : [summary])];
  return { number: 0, member, life: runId, at_ms, events, untold: 0, drill, ended: '' };
}
