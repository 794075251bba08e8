/** Examines the cluster again and again while a page is open, and sends each diagnosis to the feed. */
import { EMPTY } from '../common/base/bytes.js';
import type { Usage } from '../common/fields/usage.js';
import type { Top } from '../common/traffic/top.js';
import type { Clock } from '../common/base/clock.js';
import { fromText } from '../common/base/bytes.js';
import type { ListedLock } from '../common/fields/lock-fields.js';
import { diagnose } from '../machines/doctor/diagnose.js';
import type { Examination, Finding, LoggedWarning } from '../machines/doctor/examination.js';
import { errorText } from '../server/process/error-text.js';
import type { DiagnosisMessage } from './feed.js';
import { KnownReplicas } from './known-replicas.js';

/** Between the end of one examination and the start of the next. */
const PAUSE_MS = 2_000;

type Outcome = Omit<DiagnosisMessage, 'kind' | 'age_ms'> & { readonly findings: readonly Finding[] };

export class Examiner {
  private isWatched = false;
  private isExamining = false;
  private readonly replicas = new KnownReplicas();
  private timer: unknown;
  private last: (Outcome & { readonly began_ms: number }) | null = null;

  constructor(
    private readonly examine: () => Promise<Examination>,
    private readonly clock: Clock,
    private readonly broadcast: (message: DiagnosisMessage) => void,
  ) {}

  watched(anybody: boolean): void {
    this.isWatched = anybody;
    this.clock.clearTimeout(this.timer);
    if (!anybody) {
      this.last = null;
      this.replicas.forget();
    } else if (!this.isExamining) void this.run();
  }

  /** The last diagnosis, for a page that connects later. */
  known(): readonly DiagnosisMessage[] {
    if (this.last === null) return [];
    const { diagnosis, error, isRedacted, replicas, began_ms } = this.last;
    return [{ kind: 'diagnosis', diagnosis, error, isRedacted, replicas, age_ms: this.clock.now_ms() - began_ms }];
  }

  /** [safety] These name key prefixes: only for a page that may read keys. */
  findings(): readonly Finding[] {
    return this.last?.findings ?? [];
  }

  private async run(): Promise<void> {
    const began_ms = this.clock.now_ms();
    this.isExamining = true;
    const examined = this.examine();
    const outcome = await examined.then(outcomeOf).catch(failureOf);
    const answers = (await examined.catch(() => undefined))?.replicas ?? [];
    this.isExamining = false;
    if (!this.isWatched) return;
    this.last = { ...outcome, replicas: this.replicas.update(answers, began_ms), began_ms };
    for (const message of this.known()) this.broadcast(message);
    this.timer = this.clock.setTimeout(() => void this.run(), PAUSE_MS);
  }
}

/** What may name a key, client or user is removed before the rules run, so that no rule can pass it on to the feed. */
function outcomeOf(examination: Examination): Outcome {
  const answers = examination.answers.map((answer) => ({
    ...answer,
    usage: answer.usage && namelessUsage(answer.usage),
    report: answer.report && {
      ...answer.report,
      prefixes: [],
      awaited_locks: answer.report.awaited_locks.map(withoutNames),
      warnings: withoutDetails(answer.report.warnings),
    },
  }));
  const local = examination.local && {
    ...examination.local,
    end: examination.local.end && { ...examination.local.end, error: '' },
    warnings: withoutDetails(examination.local.warnings),
  };
  const replicas = examination.replicas?.map((replica) => ({ ...replica, prefixes: [], reason: '' }));
  const top = examination.top && namelessTop(examination.top);
  const diagnosis = diagnose({ ...examination, answers, local, replicas, top });
  const { findings } = diagnose(examination);
  const isRedacted = JSON.stringify(findings) !== JSON.stringify(diagnosis.findings);
  return { diagnosis, error: '', isRedacted, findings };
}

const namelessUsage = (usage: Usage): Usage => ({
  ...usage,
  file_error: usage.file_error && 'see its log',
  idle_rules: usage.idle_rules.map(() => 'quoratectl usage names the rule'),
  lease_refusal: usage.lease_refusal && 'the cluster has too many leases',
  rows: usage.rows.map((row) => ({ ...row, rule: '', scope: EMPTY })),
});

const namelessTop = (top: Top): Top => ({
  ...top,
  clients: top.clients.map((row) => ({ ...row, client: '', user: '', prefix: '' })),
  users: [],
  prefixes: [],
});

const withoutDetails = (warnings: readonly LoggedWarning[]) => warnings.map((each) => ({ ...each, details: '' }));

const HIDDEN = fromText('(hidden)');
const withoutNames = (lock: ListedLock): ListedLock => ({ ...lock, name: HIDDEN, key: HIDDEN, host: '', lease: 0n });

const failureOf = (error: unknown): Outcome => ({
  diagnosis: null,
  error: `the examination failed: ${errorText(error)}`,
  isRedacted: false,
  findings: [],
});
