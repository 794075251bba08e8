/** When the log is trimmed, and how much of it is kept for followers that lag. Raft §7 leaves both open. */
import { invariant } from '../../../common/base/invariant.js';
import { limits } from '../../../common/limits.js';
import { type EventOf, index, type LogView, type MemberId } from '../../../common/raft-types.js';
import { type Handler, nothing, type RaftContext, type RaftSettings } from '../context.js';
import { configurationAt, isLearner } from '../membership.js';
import type { Progress } from '../progress.js';
import { termAt } from '../unstable-log.js';

/**
 * Records that the state is flushed up to `event.index`, and trims the log if it has grown too long.
 * [safety] The log is trimmed only below that index. Entries that an active follower needs are kept, up to a limit.
 */
export const advanceFlushedIndex: Handler<EventOf<'state.flushed'>> = (c, event) => {
  if (event.index <= c.flushedIndex) return nothing;
  invariant(event.index <= c.hardState.commitIndex, 'only what is committed is applied', {
    event,
    commit: c.hardState.commitIndex,
  });
  const next = { flushedIndex: event.index };
  const held = event.index - Math.max(c.log.start.index, c.trimmedIndex);
  const kept = entriesToKeep(c, held);
  if (kept === null) return { next, out: [] };
  const at = index(Math.min(event.index - kept, stillNeeded(c, held)));
  const term = termAt(c, at);
  const configuration = configurationAt(c.configurations, at);
  if (at <= c.trimmedIndex || term === undefined || configuration === undefined) return { next, out: [] };
  const configurations = c.configurations.filter((entry) => entry.index >= configuration.index);
  return {
    next: { ...next, trimmedIndex: at, configurations },
    out: [{ type: 'trimLog', lastIncluded: { index: at, term, configuration: configuration.configuration } }],
  };
};

/** How many applied entries a trim keeps (fewer if they are large), or null if no trim is due. */
function entriesToKeep(c: RaftContext, held: number): number | null {
  const { log_entries_before_trim, log_entries_kept } = c.settings;
  const trimming = c.log.start.index < c.trimmedIndex;
  if (!trimming && c.log.bytes > limits.log_bytes_before_trim) {
    return Math.min(log_entries_kept, Math.floor((held * limits.log_bytes_before_trim) / (2 * c.log.bytes)));
  }
  return held > log_entries_before_trim ? log_entries_kept : null;
}

/** What an entry takes in memory besides its bytes. */
const entry_bytes = 256;

/** The log is held in memory. Entries count only beyond the number at which it is trimmed, which the user chooses. */
export function isLogFull(log: LogView, settings: RaftSettings): boolean {
  const excess = Math.max(0, log.last - log.start.index - settings.log_entries_before_trim);
  return log.bytes + excess * entry_bytes > (settings.log_bytes_max ?? limits.log_bytes_max);
}

/** The log may grow to this multiple of its limit for a lagging follower. Beyond that, the follower gets a snapshot. */
const lagging_log_factor = 8;

function stillNeeded(c: RaftContext, held: number): number {
  let needed = Number.MAX_SAFE_INTEGER;
  if (c.log.bytes > lagging_log_factor * limits.log_bytes_before_trim || isLogFull(c.log, c.settings)) return needed;
  const mayWait = held <= lagging_log_factor * c.settings.log_entries_before_trim;
  for (const [id, progress] of c.progress) {
    if (progress.state === 'snapshot') needed = Math.min(needed, progress.pendingSnapshot?.index ?? c.trimmedIndex);
    else if (isAwaited(c, id, progress, mayWait)) needed = Math.min(needed, progress.matchIndex);
  }
  return needed;
}

/**
 * After a snapshot, a member needs every entry that came meanwhile, or it would fetch one snapshot after another. Only
 * the log's size limits that. A learner may also answer late while it applies them.
 */
function isAwaited(c: RaftContext, id: MemberId, progress: Progress, mayWait: boolean): boolean {
  const inactive_timeouts = (c.ticks - progress.active_tick) / c.settings.election_ticks;
  if (progress.matchIndex > 0 && isLearner(c, id)) return inactive_timeouts < lagging_log_factor;
  return inactive_timeouts < 1 && (mayWait || progress.snapshotInstalled === true);
}
