/**
 * The actor that proposes automatic compactions while this member leads. Its tick also does the periodic storage checks
 * of every member: it tells the store whether the quota is reached, and logs storage problems and mistakes in
 * `--limits-file`.
 */
import type { BriefSummary } from '../../common/api/actor-summaries.js';
import { errorOf, isError, type QuorateError } from '../../common/api/errors.js';
import { rulesOf } from '../../common/api/limit-rules.js';
import { fillsQuota } from '../../common/operations/status.js';
import type { Term } from '../../common/raft-types.js';
import { counted, percent } from '../../common/text/amounts.js';
import { durationText } from '../../common/text/durations.js';
import { type AutoCompaction, beginRetention, retain } from '../../machines/auto-compaction.js';
import { type Actor, fromClass } from '../shared/actor.js';
import { logIdleRules } from '../shared/limits/idle-rules.js';
import type { CompactorMessage } from '../shared/messages/addresses.js';
import { post, type System } from '../shared/messages/dispatch.js';
import type { ProposalResult } from '../shared/messages/proposals.js';
import type { NodePorts, NodeSettings } from '../shared/ports.js';
import { logStorageProblems } from './storage-problems.js';

export interface CompactorInput {
  readonly ports: Pick<NodePorts, 'kv' | 'requestQueue' | 'clock' | 'logger' | 'vitals' | 'limits'>;
  readonly settings: NodeSettings;
}

function retentionText(mode: AutoCompaction): string {
  if (mode.mode === 'off') return 'all';
  return mode.mode === 'periodic' ? durationText(mode.retention_ms) : counted(mode.retention, 'revision');
}

/** The error of a proposal that failed, or of applying its entry. */
function errorIn(outcome: ProposalResult): QuorateError | null {
  if (!outcome.ok) return outcome.error;
  const { result } = outcome.entry;
  return result?.type === 'error' ? errorOf(result.error) : null;
}

class Compactor implements Actor<CompactorMessage> {
  readonly #logProblems: (now_ms: number) => void;
  readonly #logRules: (now_ms: number) => void;
  /** The term in which this member leads, or null. */
  #leaderTerm: Term | null = null;
  #retention: ReturnType<typeof beginRetention>;
  /** The revision to compact at. A follower keeps it: the leader may change before its own compaction is due. */
  #due: number | null = null;

  constructor(
    private readonly input: CompactorInput,
    private readonly system: System,
  ) {
    const { ports, settings } = input;
    this.#logProblems = logStorageProblems(ports, settings);
    this.#logRules = logIdleRules(ports);
    this.#retention = beginRetention(settings.auto_compaction, ports.clock.now_ms(), ports.kv.status.revision);
  }

  handle(message: CompactorMessage): void {
    if (message.type === 'tick') this.#tick(message.now_ms);
    else this.#leaderTerm = message.role === 'leader' ? message.term : null;
  }

  summary(): BriefSummary {
    const { kv } = this.input.ports;
    const { auto_compaction: mode, quota_bytes } = this.input.settings;
    const running = this.#leaderTerm === null ? 'standing by' : 'scheduled';
    return {
      state: mode.mode === 'off' ? 'off' : running,
      queued: this.#due === null ? 0 : 1,
      facts: {
        'history kept': retentionText(mode),
        'compacted up to': kv.status.compact_revision > 0 ? kv.status.compact_revision : 'never',
        revision: kv.status.revision,
        'quota used': percent(kv.status.db_size, quota_bytes),
      },
    };
  }

  #tick(now_ms: number): void {
    const { kv } = this.input.ports;
    const { auto_compaction: mode, quota_bytes } = this.input.settings;
    kv.noteAtQuota(fillsQuota(kv.status.db_size, quota_bytes));
    // This call makes the store count the prefixes' sizes. Followers do too, so that a new leader knows them at once.
    kv.prefixSizes(rulesOf(this.input.ports));
    this.#logProblems(now_ms);
    // Rules that match no key are logged only by the leader, because a follower's state may be old.
    if (this.#leaderTerm !== null) this.#logRules(now_ms);
    const [next, revision] = retain(mode, this.#retention, now_ms, kv.status.revision);
    this.#retention = next;
    this.#due = revision ?? this.#due;
    if (this.#leaderTerm === null || this.#due === null) return;
    const target = this.#due;
    this.#due = null;
    this.#propose(target, this.#leaderTerm);
  }

  /** [safety] The proposal names the term it was made in, and is rejected in any other. */
  #propose(revision: number, term: Term): void {
    const { kv, logger } = this.input.ports;
    const { mode } = this.input.settings.auto_compaction;
    if (revision <= kv.status.compact_revision) return;
    const done = (outcome: ProposalResult): void => {
      const error = errorIn(outcome);
      // A new leader rejects proposals until its first entry is committed.
      if (isError(error, 'NotLeader')) this.#due ??= revision;
      else if (error !== null) logger.warn('automatic compaction failed', { revision, error: error.message });
      else logger.info('automatic compaction finished', { revision, mode });
    };
    const operation = { type: 'compact', revision } as const;
    post(this.system, 'requests', { type: 'propose', proposals: [{ operation, term, done }] });
  }
}

export const compactorActor = fromClass(Compactor);
