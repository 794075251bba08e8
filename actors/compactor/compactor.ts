/**
 * The actor that proposes automatic compactions while this member leads. Its tick also does the periodic storage checks
 * of every member: it tells the store whether the quota is reached, and logs storage problems and mistakes in
 * `--limits-file`.
 */
import { fromCallback } from 'xstate';
import { type AutoCompaction, beginRetention, retain } from '../../machines/auto-compaction.js';
import { errorOf, isError, type QuorateError } from '../../common/api/errors.js';
import { fillsQuota } from '../../common/operations/status.js';
import type { Term } from '../../common/raft-types.js';
import { post } from '../shared/messages/dispatch.js';
import { logStorageProblems } from './storage-problems.js';
import type { ProposalResult } from '../shared/messages/proposals.js';
import type { CompactorMessage } from '../shared/messages/compactor.js';
import type { NodePorts, NodeSettings } from '../shared/ports.js';
import { rulesOf } from '../../common/api/limit-rules.js';
import { logIdleRules } from '../shared/limits/idle-rules.js';
import { offerSummary } from '../shared/views/summaries.js';
import { counted, percent } from '../../common/text/amounts.js';
import { durationText } from '../../common/text/durations.js';

export interface CompactorInput {
  readonly ports: Pick<NodePorts, 'kv' | 'clientApi' | 'clock' | 'logger' | 'vitals' | 'limits'>;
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

export const compactorActor = fromCallback<CompactorMessage, CompactorInput>(({ receive, input, system }) => {
  const { kv, clock, logger } = input.ports;
  const { auto_compaction: mode, quota_bytes } = input.settings;
  const logProblems = logStorageProblems(input.ports, input.settings);
  const logRules = logIdleRules(input.ports);
  /** The term in which this member leads, or null. */
  let leaderTerm: Term | null = null;
  let retention = beginRetention(mode, clock.now_ms(), kv.status.revision);
  /** The revision to compact at. A follower keeps it: the leader may change before its own compaction is due. */
  let due: number | null = null;

  /** [safety] The proposal names the term it was made in, and is rejected in any other. */
  const propose = (revision: number, term: Term): void => {
    if (revision <= kv.status.compact_revision) return;
    const done = (outcome: ProposalResult): void => {
      const error = errorIn(outcome);
      // A new leader rejects proposals until its first entry is committed.
      if (isError(error, 'NotLeader')) due ??= revision;
      else if (error !== null) logger.warn('automatic compaction failed', { revision, error: error.message });
      else logger.info('automatic compaction finished', { revision, mode: mode.mode });
    };
    post(system, 'requests', {
      type: 'propose',
      proposals: [{ operation: { type: 'compact', revision }, term, done }],
    });
  };

  const stateText = (): string => {
    if (mode.mode === 'off') return 'off';
    return leaderTerm === null ? 'standing by' : 'scheduled';
  };
  offerSummary(system, 'compactor', () => ({
    state: stateText(),
    queued: due === null ? 0 : 1,
    facts: {
      'history kept': retentionText(mode),
      'compacted up to': kv.status.compact_revision > 0 ? kv.status.compact_revision : 'never',
      revision: kv.status.revision,
      'quota used': percent(kv.status.db_size, quota_bytes),
    },
  }));

  receive((message) => {
    if (message.type === 'reportStatus') {
      leaderTerm = message.role === 'leader' ? message.term : null;
      return;
    }
    kv.noteAtQuota(fillsQuota(kv.status.db_size, quota_bytes));
    // This call makes the store count the prefixes' sizes. Followers do too, so that a new leader knows them at once.
    kv.prefixSizes(rulesOf(input.ports));
    logProblems(message.now_ms);
    // Rules that match no key are logged only by the leader, because a follower's state may be old.
    if (leaderTerm !== null) logRules(message.now_ms);
    const [next, revision] = retain(mode, retention, message.now_ms, kv.status.revision);
    retention = next;
    due = revision ?? due;
    if (leaderTerm === null || due === null) return;
    const target = due;
    due = null;
    propose(target, leaderTerm);
  });
});
