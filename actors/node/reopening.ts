/** Decides when a node tries its stores again, after an error whose cause may pass. */
import type { Clock } from '../../common/base/clock.js';
import { BackgroundError, DamagedStateError } from '../../store/errors.js';
import { originOfFailure } from '../shared/errors.js';
import { failIn, type System } from '../shared/messages/dispatch.js';
import type { Logger } from '../shared/ports.js';
import { raftNow } from '../shared/views/raft.js';

/** A trouble that lasts longer ends the node. */
const TROUBLE_MS_MAX = 30_000;
/** An error that comes so much later belongs to a new trouble. */
const CALM_MS = 60_000;
const PAUSE_MS = 1_000;

/** Node.js and RocksDB both quote the system's text for EMFILE and ENFILE. */
const NO_DESCRIPTOR = /too many open files|file table overflow/i;

/** The disk's data is intact, and the cause may be gone soon. */
const mayPass = (error: unknown): error is Error =>
  error instanceof BackgroundError || (error instanceof Error && NO_DESCRIPTOR.test(error.message));

export class Reopening {
  #first_ms = -Infinity;
  #last_ms = -Infinity;

  constructor(
    private readonly clock: Clock,
    private readonly logger: Logger,
  ) {}

  isWorthTrying(error: unknown): boolean {
    if (error instanceof DamagedStateError) return true;
    return mayPass(error) && (this.#isCalm() || this.clock.now_ms() - this.#first_ms < TROUBLE_MS_MAX);
  }

  /** Resolves when the stores may be opened. `error` has closed them. */
  async pauseAfter(error: unknown): Promise<void> {
    if (!mayPass(error)) return;
    const now_ms = this.clock.now_ms();
    if (this.#isCalm()) this.#first_ms = now_ms;
    this.#last_ms = now_ms;
    this.logger.warn('reopening the data directory after an error', { ...originOfFailure(error), error });
    await new Promise<void>((resolve) => this.clock.setTimeout(resolve, PAUSE_MS));
  }

  #isCalm(): boolean {
    return this.clock.now_ms() - this.#last_ms > CALM_MS;
  }
}

const SNAPSHOT_WAIT_MS = 15_000;

/**
 * Members that share a storage system may all be unable to read their states, and would wait for each other for ever.
 * So one that gets no snapshot exits with the `error` of its disk, and its next start tries the disk again.
 */
export function endUnlessSnapshotComes(system: System, clock: Clock, error: Error): void {
  const check = (): void => {
    const raft = raftNow(system)?.context;
    if (raft?.needsSnapshot === false || system.get('node') === undefined) return;
    if (raft?.incomingSnapshot === null) failIn(system, 'snapshot', 'fetchSnapshot')(error);
    else clock.setTimeout(check, SNAPSHOT_WAIT_MS);
  };
  clock.setTimeout(check, SNAPSHOT_WAIT_MS);
}
