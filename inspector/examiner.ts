/**
 * Runs the checks of `quoratectl doctor` every few seconds while a page is open, and sends each diagnosis to the feed.
 * The feed needs no login, so these diagnoses name no key, client or user.
 */
import type { ReplicaStatus } from '../common/api/replica-status.js';
import { EMPTY, fromText } from '../common/base/bytes.js';
import type { Clock } from '../common/base/clock.js';
import type { ListedLock } from '../common/fields/lock-fields.js';
import { fieldsText } from '../common/fields/report.js';
import type { Usage } from '../common/fields/usage.js';
import { isPublicField } from '../common/log-codes.js';
import type { LoggedWarning } from '../common/operations/status.js';
import { sizeText } from '../common/text/amounts.js';
import { durationText } from '../common/text/durations.js';
import type { Top } from '../common/traffic/top.js';
import { diagnose } from '../doctor/rules/diagnose.js';
import type { Examination, Finding, PastEvent } from '../doctor/rules/examination.js';
import { serviceText, stateText } from '../doctor/rules/replica-rules.js';
import { replicaMachine } from '../machines/replica/replica.machine.js';
import { errorText } from '../server/errors/error-text.js';
import type { DiagnosisMessage, ReplicaShown, ReplicasShown } from './feed.js';

/** Between the end of one examination and the start of the next. */
const PAUSE_MS = 2_000;

/** What one examination yields: the redacted diagnosis for the feed, and the findings and events in full. */
type Outcome = Omit<DiagnosisMessage, 'kind' | 'age_ms'> & {
  readonly findings: readonly Finding[];
  readonly events: readonly PastEvent[];
};

export class Examiner {
  private isWatched = false;
  private isExamining = false;
  private readonly replicas = new KnownReplicas();
  /** A page in a hidden tab closes its feed, so these are kept while no page is open. */
  private readonly events = new KnownEvents();
  private timer: unknown;
  private last: (Outcome & { readonly began_ms: number }) | null = null;

  constructor(
    private readonly examine: () => Promise<Examination>,
    private readonly clock: Clock,
    private readonly broadcast: (message: DiagnosisMessage) => void,
  ) {}

  /** Call this when the first page opens and when the last one closes. */
  setWatched(isWatched: boolean): void {
    this.isWatched = isWatched;
    this.clock.clearTimeout(this.timer);
    if (!isWatched) {
      this.last = null;
      this.replicas.forget();
    } else if (!this.isExamining) {
      void this.run();
    }
  }

  /** The last diagnosis as a feed message. Empty until the first examination has ended. */
  known(): readonly DiagnosisMessage[] {
    if (this.last === null) return [];
    const { diagnosis, error, isRedacted, areEventsRedacted, replicas, began_ms } = this.last;
    const age_ms = this.clock.now_ms() - began_ms;
    return [{ kind: 'diagnosis', diagnosis, error, isRedacted, areEventsRedacted, replicas, age_ms }];
  }

  /** [safety] These findings name prefixes, clients and users. Give them only to a page that may read keys. */
  unredactedFindings(): readonly Finding[] {
    return this.last?.findings ?? [];
  }

  /** [safety] The same holds for these events. */
  unredactedEvents(): readonly PastEvent[] {
    return this.last?.events ?? [];
  }

  private async run(): Promise<void> {
    const began_ms = this.clock.now_ms();
    this.isExamining = true;
    const examining = this.examine();
    const outcome = await examining.then((each) => outcomeOf(each, this.events, this.clock.wall_ms())).catch(failureOf);
    const examination = await examining.catch(() => undefined);
    this.isExamining = false;
    if (!this.isWatched) return;
    const replicas = this.replicas.update(examination?.replicas ?? [], began_ms);
    this.last = { ...outcome, replicas, began_ms };
    for (const message of this.known()) this.broadcast(message);
    this.timer = this.clock.setTimeout(() => void this.run(), PAUSE_MS);
  }
}

function outcomeOf(examination: Examination, known: KnownEvents, wall_ms: number): Outcome {
  const { findings, events: reported } = diagnose(examination);
  const events = known.update(examination, reported ?? [], wall_ms);
  const publicEvents = events.map(redactedEvent);
  const past = (reported !== undefined || events.length > 0) && { events: publicEvents };
  const diagnosis = { ...diagnose(redacted(examination)), ...past };
  const isRedacted = JSON.stringify(findings) !== JSON.stringify(diagnosis.findings);
  const areEventsRedacted = events.some(({ details }, n) => details !== publicEvents[n]?.details);
  return { diagnosis, error: '', isRedacted, areEventsRedacted, findings, events };
}

/** [safety] Removes what may name a key, client or user, so that none of doctor's rules can quote it in the feed. */
function redacted(examination: Examination): Examination {
  const answers = examination.answers.map((answer) => ({
    ...answer,
    usage: answer.usage && redactedUsage(answer.usage),
    report: answer.report && {
      ...answer.report,
      prefixes: [],
      limited_prefixes: [],
      awaited_locks: answer.report.awaited_locks.map(redactedLock),
      warnings: redactedWarnings(answer.report.warnings),
      events: answer.report.events.filter(({ code }) => code === 'drill'),
    },
  }));
  const local = examination.local && {
    ...examination.local,
    end: examination.local.end && { ...examination.local.end, error: '' },
    warnings: redactedWarnings(examination.local.warnings),
  };
  const replicas = examination.replicas?.map((replica) => ({ ...replica, prefixes: [], reason: '' }));
  const top = examination.top && redactedTop(examination.top);
  return { ...examination, answers, local, replicas, top };
}

/** Doctor quotes these texts in its findings, so each is replaced by one that still reads well there. */
const redactedUsage = (usage: Usage): Usage => ({
  ...usage,
  file_error: usage.file_error && 'see its log',
  idle_rules: usage.idle_rules.map(() => 'quoratectl usage names the rule'),
  lease_refusal: usage.lease_refusal && 'the cluster has too many leases',
  rows: usage.rows.map((row) => ({ ...row, rule: '', scope: EMPTY })),
});

const redactedTop = (top: Top): Top => ({
  ...top,
  clients: top.clients.map((row) => ({ ...row, client: '', user: '', prefix: '' })),
  users: [],
  prefixes: [],
});

const redactedWarnings = (warnings: readonly LoggedWarning[]) => warnings.map((each) => ({ ...each, details: '' }));

function redactedEvent(event: PastEvent): PastEvent {
  const all = Object.entries(event.fields ?? {}).map(([name, value]) => ({ name, value }));
  const fields = all.filter(isPublicField);
  const byName = Object.fromEntries(fields.map(({ name, value }) => [name, value]));
  return { ...event, details: fieldsText(fields), fields: byName };
}

const HIDDEN = fromText('(hidden)');
const redactedLock = (lock: ListedLock): ListedLock => ({ ...lock, name: HIDDEN, key: HIDDEN, host: '', lease: 0n });

const failureOf = (error: unknown): Outcome => ({
  diagnosis: null,
  error: `the health check failed: ${errorText(error)}`,
  isRedacted: false,
  findings: [],
  events: [],
});

/** Of the events that no member reports any more. */
const KEPT_MAX = 1_000;
/** An event's time is rounded, so it varies from one report to the next. No member restarts this fast. */
const JITTER_MS = 200;

const ownTimeOf = ({ at_ms, clock_offset_ms = 0 }: PastEvent): number => at_ms + clock_offset_ms;

/** Remembers the members' events, which a member loses when it exits. */
export class KnownEvents {
  #events: readonly PastEvent[] = [];
  #cluster: Examination['answers'][number]['cluster_id'] | undefined;

  /** Returns the `reported` events, and the earlier ones that are missing among them. Oldest first. */
  update({ answers }: Examination, reported: readonly PastEvent[], wall_ms: number): readonly PastEvent[] {
    const cluster = answers[0]?.cluster_id ?? this.#cluster;
    // The terms of another cluster would be mistaken for this one's.
    if (cluster !== this.#cluster) this.#events = [];
    this.#cluster = cluster;
    const oldest = new Map(reported.toReversed().map((event) => [event.member, ownTimeOf(event)]));
    const kept = this.#events
      .filter((event) => ownTimeOf(event) < (oldest.get(event.member) ?? Infinity) - JITTER_MS)
      .slice(-KEPT_MAX)
      .map((event) => ({ ...event, age_ms: wall_ms - event.at_ms }));
    this.#events = [...kept, ...reported].sort((a, b) => a.at_ms - b.at_ms);
    return this.#events;
  }
}

const KNOWN_MAX = 1_000;
const definition = JSON.stringify(replicaMachine.config);

/** The replicas that have responded while a page was open. A silent one stays listed, so that its loss is visible. */
class KnownReplicas {
  private readonly known = new Map<string, { readonly status: ReplicaStatus; readonly at_ms: number }>();

  /** Records the responses of one examination. Returns undefined while no replica is known. */
  update(answers: readonly ReplicaStatus[], now_ms: number): ReplicasShown | undefined {
    for (const status of answers) {
      if (this.known.has(status.name) || this.known.size < KNOWN_MAX)
        this.known.set(status.name, { status, at_ms: now_ms });
    }
    const all = [...this.known.values()].map(({ status, at_ms }) => shown(status, now_ms - at_ms));
    all.sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
    return all.length === 0 ? undefined : { definition, all };
  }

  forget(): void {
    this.known.clear();
  }
}

/** [safety] The feed has no login, so it gets neither the prefixes nor the reason, which may name them. */
function shown(status: ReplicaStatus, silent_ms: number): ReplicaShown {
  const { name, state, age_ms } = status;
  const isSilent = silent_ms > 0;
  return {
    name,
    state,
    isSilent,
    label: stateText(state),
    note: isSilent ? `Last seen ${durationText(silent_ms)} ago` : `It ${serviceText(status)}.`,
    facts: {
      revision: String(status.revision),
      age: age_ms === null || isSilent ? 'unknown' : durationText(age_ms),
      keys: String(status.keys),
      'db size': sizeText(status.db_size),
      watchers: String(status.watchers),
    },
  };
}
