/**
 * Before a worker joins, it finds out which of the others are dead. A dead worker's key lasts for a TTL, so each start
 * of a process in a crash loop would otherwise be handed one more share. A worker that only lost its lease makes no
 * call: after an outage all rejoin at once, and the first to finish would claim the partitions of all.
 *
 * The newcomer *calls* by putting its key with no partitions. The others *answer* by renewing their leases, which takes
 * no log entry. The newcomer deletes the keys of the absent in the write that lists its partitions. It so takes the
 * place of its dead predecessor, and the healthy workers keep what they have.
 *
 * [safety] The claims of an absent worker stay until its lease ends. If it was only slow, it puts its key again.
 */
import { ONE_TRY, Scope } from '../../scope/scope.js';
import type { Session } from '../session.js';
import type { Roster } from './roster.js';

/** The pause before each look at the leases. Answers usually race with the first looks, and get one second in all. */
const PAUSES_MS = [0, 0, 0, 50, 200, 750];
/** Each look counts towards the user's rate of reads. A worker in a crash loop is among the last to have joined. */
const CALLED_MAX = 8;

export class RollCall {
  readonly #scope: Scope;
  readonly #lease: bigint;
  readonly #roster: Roster;
  readonly #onOver: () => void;
  readonly #started_ms: number;
  #state: 'due' | 'calling' | 'over';
  #absent: readonly string[] = [];
  #answeredRevision = 0;

  constructor(session: Session, roster: Roster, isNewcomer: boolean, onOver: () => void) {
    this.#scope = Scope.ofCall(session.client, { signal: session.signal }).with(ONE_TRY);
    this.#lease = session.lease;
    this.#roster = roster;
    this.#state = isNewcomer ? 'due' : 'over';
    this.#onOver = onOver;
    this.#started_ms = this.#scope.clock.now_ms();
  }

  /** A worker calls only once, so that two slow workers cannot delete each other's keys for ever. */
  get isOver(): boolean {
    return this.#state === 'over';
  }

  /** The ids of the workers that have not answered, while their keys exist and this worker has yet to join. */
  get absent(): readonly string[] {
    return this.#absent.filter((id) => this.#roster.has(id));
  }

  /** Acts on a change of the roster. */
  update(): void {
    const roster = this.#roster;
    const { lastCallRevision } = roster;
    if (lastCallRevision > this.#answeredRevision) this.#answer();
    this.#answeredRevision = lastCallRevision;
    if (roster.hasJoined) this.#absent = [];
    if (this.#state !== 'due') return;
    const { callable, hasKey } = roster;
    if (callable.length === 0) this.#state = 'over';
    else if (hasKey) void this.#collectAnswers(callable.slice(0, CALLED_MAX));
  }

  #answer(): void {
    this.#scope.send(({ lease }, call) => lease.keepAliveOnce(this.#lease, call)).catch(() => undefined);
  }

  async #collectAnswers(called: readonly bigint[]): Promise<void> {
    this.#state = 'calling';
    let silent = called;
    for (const pause_ms of PAUSES_MS) {
      if (pause_ms > 0) await this.#scope.pause(pause_ms, 'background').catch(() => undefined);
      const areSilent = await Promise.all(silent.map((lease) => this.#isSilent(lease)));
      silent = silent.filter((_, at) => areSilent[at]);
      if (silent.length === 0) break;
    }
    this.#absent = silent.map((lease) => lease.toString(16));
    this.#state = 'over';
    this.#onOver();
  }

  /** Whether the lease was last renewed before this worker started. False if that cannot be told. */
  async #isSilent(id: bigint): Promise<boolean> {
    const lease = await this.#scope.send((client, call) => client.lease.timeToLive(id, call)).catch(() => undefined);
    if (lease === undefined || lease.ttlMs < 0) return false;
    // The remaining time is rounded down.
    const unrenewed_ms = lease.grantedTtlMs - (lease.ttlMs + 1);
    return unrenewed_ms > this.#scope.clock.now_ms() - this.#started_ms;
  }
}
