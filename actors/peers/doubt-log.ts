/** Logs that the cluster has no leader while this member withholds its vote (machines/raft/extensions/lost-tail.ts). */
import type { RaftContext } from '../../machines/raft/context.js';
import { activeConfiguration } from '../../machines/raft/membership.js';
import type { Logger } from '../shared/ports.js';

/** In election timeouts. Members that start together have answered by then. */
const FIRST_AFTER = 3;
/** `doctor` shows only recent lines. */
const AGAIN_AFTER = 60;

export class DoubtLog {
  #logged_tick: number | null = null;

  constructor(private readonly logger: Logger) {}

  check(raft: RaftContext): void {
    const { self, doubt, leader, ticks, leader_contact_tick, settings } = raft;
    if (doubt === null || leader !== null) return this.#end();
    const due_tick =
      this.#logged_tick === null
        ? leader_contact_tick + FIRST_AFTER * settings.election_ticks
        : this.#logged_tick + AGAIN_AFTER * settings.election_ticks;
    if (ticks < due_tick) return;
    const { voters } = activeConfiguration(raft);
    const own = voters.find(({ id }) => id === self);
    // Nobody waits for a learner.
    if (own === undefined) return;
    this.#logged_tick = ticks;
    this.logger.warn('withholding its vote: a crash or the disk has cut off the end of its Raft log', {
      code: 'vote-withheld',
      waiting_for: voters.filter(({ id }) => id !== self && !doubt.logEnds.has(id)).map(({ name }) => name),
      do:
        `start all members. Only if one is lost for good, restart ${own.name} once with --trust-log-end, ` +
        'which loses the last writes if its disk has zeroed them',
    });
  }

  #end(): void {
    if (this.#logged_tick === null) return;
    this.#logged_tick = null;
    this.logger.info('no election waits for this member any more', { code: 'recovered', ends: 'vote-withheld' });
  }
}
