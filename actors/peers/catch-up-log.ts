/** Logs when this member starts to catch up with a leader that it has found, and when it has caught up. */
import type { PeerMessage } from '../../common/raft-types.js';
import type { NodePorts } from '../shared/ports.js';

/** Catching up is logged only if the member lacks at least this many committed entries. */
const ENTRIES_MIN = 100;

export class CatchUpLog {
  #goal: { readonly index: number; readonly since_ms: number } | null = null;

  constructor(private readonly ports: Pick<NodePorts, 'kv' | 'log' | 'clock' | 'logger'>) {}

  /** Call it only for a leader's first entries or snapshot. Later, a follower under load is often a little behind. */
  begin(message: Extract<PeerMessage, { readonly type: 'appendEntries' | 'installSnapshot' }>): void {
    const { log, clock, logger } = this.ports;
    const index = message.type === 'appendEntries' ? message.leaderCommit : message.snapshot.index;
    const entries_behind = index - log.last;
    if (this.#goal !== null || entries_behind < ENTRIES_MIN) return;
    this.#goal = { index, since_ms: clock.now_ms() };
    logger.info('catching up with the leader', { code: 'catching-up', subcode: 'fetching-entries', entries_behind });
  }

  tick(): void {
    const { kv, clock, logger } = this.ports;
    if (this.#goal === null || kv.applied.index < this.#goal.index) return;
    const lasted_ms = Math.round(clock.now_ms() - this.#goal.since_ms);
    this.#goal = null;
    logger.info('caught up with the leader', { code: 'caught-up', applied_index: kv.applied.index, lasted_ms });
  }
}
