/**
 * The actor that proposes automatic compactions while this member leads. A *compaction* discards the history of keys
 * before a revision, and the *retention* says how much history to keep. It is not the trimming of the Raft log.
 *
 * The actor's tick also does the periodic storage checks of every member: it tells the store whether the quota is
 * reached, and logs storage problems and mistakes in `--limits-file`.
 */
import type { BriefSummary } from '../../common/api/actor-summaries.js';
import { errorOf, isError, type QuorateError } from '../../common/api/errors.js';
import { rulesOf } from '../../common/api/limit-rules.js';
import {
  diskTrouble,
  fillsMemory,
  fillsQuota,
  MEMORY_WARNING_SHARE,
  SLOW_DISK_MS,
} from '../../common/operations/status.js';
import type { Term } from '../../common/raft-types.js';
import { counted, percent } from '../../common/text/amounts.js';
import { durationText } from '../../common/text/durations.js';
import { type AutoCompaction, beginRetention, retain } from '../../machines/auto-compaction.js';
import { type Actor, fromClass } from '../shared/actor.js';
import { logIdleRules } from '../shared/limits/idle-rules.js';
import { quotaUsed } from '../shared/limits/quota.js';
import { createLogThrottle, repeatFields } from '../shared/logging/log-throttle.js';
import { ongoingWarning } from '../shared/logging/ongoing-warning.js';
import type { CompactorMessage } from '../shared/messages/addresses.js';
import { post, type System } from '../shared/messages/dispatch.js';
import type { ProposalResult } from '../shared/messages/proposals.js';
import type { NodePorts, NodeSettings } from '../shared/ports.js';
import type { NodeServices } from '../shared/services/services.js';

export interface CompactorInput {
  readonly ports: Pick<NodePorts, 'kv' | 'requestQueue' | 'clock' | 'logger' | 'vitals' | 'limits'>;
  readonly settings: NodeSettings;
  readonly services: Pick<NodeServices, 'traffic'>;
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
  /** The revision to compact at. A follower keeps it, since it may become leader before the next compaction is due. */
  #due: number | null = null;

  constructor(
    private readonly input: CompactorInput,
    private readonly system: System,
  ) {
    const { ports, settings, services } = input;
    this.#logProblems = logStorageProblems(ports, settings, services.traffic);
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

const CHECK_EVERY_MS = 1_000;
/** A longer sync is logged. A follower logs no slow requests, so nothing else shows that its disk delayed a write. */
const SLOW_SYNC_MS = 300;

/**
 * Logs a slow disk, a full quota and full memory, each once when it begins and once when it ends.
 * Returns the function to call at each tick.
 */
export function logStorageProblems(
  ports: Pick<NodePorts, 'kv' | 'requestQueue' | 'clock' | 'limits' | 'logger' | 'vitals'>,
  { quota_bytes, election_ticks, tick_ms }: NodeSettings,
  traffic?: NodeServices['traffic'],
): (now_ms: number) => void {
  const { logger } = ports;
  const disk = ongoingWarning(logger, 'disk-slow', 'the disk is slow', 'the disk is fast again');
  const quota = ongoingWarning(
    logger,
    'quota-full',
    'the quota is full: puts are rejected',
    'the quota is no longer full',
  );
  const scarceMemory = ongoingWarning(
    logger,
    'memory-low',
    'memory is nearly full: compact, delete keys or leases, or give the members more memory',
    'memory is no longer nearly full',
  );
  const fullMemory = ongoingWarning(
    logger,
    'memory-full',
    'memory is full: this member rejects puts whenever it leads. Compact, delete data or add memory',
    'memory is no longer full',
  );
  const slowSyncs = createLogThrottle<number>(ports.clock, (took_ms, times, _, ago_ms) =>
    logger.warn('a sync of the Raft log was slow', { code: 'slow-sync', took_ms, ...repeatFields(times, ago_ms) }),
  );
  const topWriter = () => traffic?.topClient(({ writes, bytes_in }) => (writes > 0 ? bytes_in : 0));
  let checked_ms = -Infinity;
  let isSlow = false;
  return (now_ms) => {
    if (now_ms - checked_ms < CHECK_EVERY_MS) return;
    const sync_ms = ports.vitals.delays.longestSyncSince(checked_ms);
    const write_ms = ports.vitals.delays.longestSyncSince(checked_ms, 'store_write');
    checked_ms = now_ms;
    const vitals = ports.vitals.read();
    const { log_sync_p50_ms, log_sync_under_way_ms, store_write_p50_ms, store_write_under_way_ms } = vitals;
    const { wasBusy } = ports.requestQueue.status;
    const trouble = diskTrouble(vitals, election_ticks * tick_ms, wasBusy);
    // The medians include stalls of the event loop, so the warning begins only with a write that was slow without them.
    isSlow = trouble === 'stuck' || (trouble === 'slow' && (isSlow || Math.max(sync_ms, write_ms) >= SLOW_DISK_MS));
    disk(now_ms, isSlow, { log_sync_p50_ms, log_sync_under_way_ms, store_write_p50_ms, store_write_under_way_ms });
    if (sync_ms > SLOW_SYNC_MS && !isSlow) slowSyncs.note('sync', Math.round(sync_ms));
    slowSyncs.tick();
    const db_size_in_use = quotaUsed(ports);
    quota(now_ms, fillsQuota(db_size_in_use, quota_bytes), { db_size_in_use, quota_bytes }, topWriter);
    const { memory } = ports.kv;
    scarceMemory(now_ms, memory.memory_in_use >= MEMORY_WARNING_SHARE * memory.memory_limit, memory);
    fullMemory(now_ms, fillsMemory(memory), memory, topWriter);
  };
}
