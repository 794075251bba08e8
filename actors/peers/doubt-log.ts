/** Logs that the cluster has no leader while this member withholds its vote (machines/raft/extensions/lost-tail.ts). */
import type { RaftContext } from '../../machines/raft/context.js';
import { activeConfiguration } from '../../machines/raft/membership.js';
import type { Logger } from '../shared/ports.js';

/** Members that start together have answered by then. */
const AFTER_TIMEOUTS = 3;

export class DoubtLog {
  #isLogged = false;

  constructor(private readonly logger: Logger) {}

  check(raft: RaftContext): void {
    const { doubt, leader, ticks, leader_contact_tick, settings } = raft;
    if (this.#isLogged && (doubt === null || leader !== null)) {
      this.#isLogged = false;
      this.logger.info('this member no longer holds up an election', { code: 'recovered', ends: 'vote-withheld' });
    }
    const isDue = leader === null && ticks - leader_contact_tick >= AFTER_TIMEOUTS * settings.election_ticks;
    if (this.#isLogged || doubt === null || !isDue) return;
    this.#isLogged = true;
    const others = activeConfiguration(raft).voters.filter(({ id }) => id !== raft.self);
    this.logger.warn('withholding its vote: a crash or the disk has cut off the end of its Raft log', {
      code: 'vote-withheld',
      waiting_for: others.filter(({ id }) => !doubt.logEnds.has(id)).map(({ name }) => name),
      do:
        'start all members. If one is lost for good, restart this node once with --trust-log-end: ' +
        'the last writes are then lost if its disk is faulty',
    });
  }
}
