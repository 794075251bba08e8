/**
 * The requests that wait for a change in the store. A *contender* has a key in a lock's queue, and waits for the
 * deletion of the key ahead of it. An *observer* waits for any change of an election's keys. A wait brings no data:
 * when it ends, the request reads the store again.
 */
import { limits } from '../../common/limits.js';
import { isBelow, WAITING_TTL_MS } from '../../common/operations/lock-transactions.js';
import type { AppliedChanges } from '../../store/ports.js';
import type { NodePorts } from '../shared/ports.js';
import type { LocalClient } from './local-client.js';

/** `changed`: the request reads again. `late`: its deadline has passed. `deposed`: this member no longer leads. */
type WaitEnd = 'changed' | 'late' | 'deposed';

interface Wait {
  readonly deadline_ms: number;
  readonly resume: (end: WaitEnd) => void;
}

interface ContenderWait extends Wait {
  /** As hex: the contender's key, and the one ahead of it in the queue. The deletion of either ends the wait. */
  readonly key: string;
  readonly ahead: string;
  /** The lease that the leader renews during the wait, if any. */
  readonly lease: bigint | null;
}

interface ObserverWait extends Wait {
  readonly name: Uint8Array;
}

const RENEWAL_MS = WAITING_TTL_MS / 3;

export class Waits {
  readonly #contenders = new Set<ContenderWait>();
  readonly #observers = new Set<ObserverWait>();
  /** How many contenders are reading their queue, and the keys that were deleted meanwhile, each with the revision. */
  #queueReads = 0;
  readonly #deletedDuringReads = new Map<string, number>();
  #lastDeletion = 0;
  /** How often applied changes were not examined key by key. */
  #unexamined = 0;
  #renewed_ms = 0;
  /** The permissions that all waits were checked against. */
  #authGeneration: object | null = null;

  constructor(
    private readonly ports: Pick<NodePorts, 'kv' | 'clock'>,
    private readonly client: Pick<LocalClient, 'isServing' | 'renewInBackground'>,
  ) {}

  get observers(): number {
    return this.#observers.size;
  }

  /** No request waits for a change, or is about to. */
  get isEmpty(): boolean {
    return this.#contenders.size + this.#observers.size + this.#queueReads === 0;
  }

  /**
   * Records deletions until `end`, so that none is missed between a contender's read of its queue and its wait.
   * Earlier deletions do not count: their keys may be back, and the contender would then read again without end.
   */
  beginQueueRead(): { mayBeDeleted(key: string): boolean; end(): void } {
    const unexamined = this.#unexamined;
    const lastDeletion = this.#lastDeletion;
    this.#queueReads++;
    return {
      mayBeDeleted: (key) => (this.#deletedDuringReads.get(key) ?? 0) > lastDeletion || this.#unexamined > unexamined,
      end: () => {
        this.#queueReads--;
        if (this.#queueReads === 0) this.#deletedDuringReads.clear();
      },
    };
  }

  untilDeleted(wanted: Omit<ContenderWait, 'resume'>): Promise<WaitEnd> {
    return new Promise((resolve) => {
      if (!this.client.isServing) return resolve('deposed');
      if (wanted.deadline_ms <= this.ports.clock.now_ms()) return resolve('late');
      const resume = (end: WaitEnd): void => {
        this.#contenders.delete(wait);
        resolve(end);
      };
      const wait: ContenderWait = { ...wanted, resume };
      this.#contenders.add(wait);
    });
  }

  /** Waits for a change of a key below the name. The wait counts as an observer until `cancel`. */
  observe(name: Uint8Array, deadline_ms: number): { readonly ended: Promise<WaitEnd>; cancel(): void } {
    const { promise: ended, resolve: resume } = Promise.withResolvers<WaitEnd>();
    const wait: ObserverWait = { name, deadline_ms, resume };
    this.#observers.add(wait);
    if (!this.client.isServing) resume('deposed');
    return { ended, cancel: () => void this.#observers.delete(wait) };
  }

  /**
   * Examining a large revision would block the event loop, so all waiting requests read again instead. [safety] They
   * also read again after a change of permissions, so that a caller that has lost its permission fails.
   */
  applied(changes: AppliedChanges): void {
    const { enabled, generation } = this.ports.kv.auth;
    const havePermissionsChanged = enabled && this.#authGeneration !== generation;
    this.#authGeneration = generation;
    if (havePermissionsChanged || changes.events.some(({ events }) => events.length > limits.watch_slice_events)) {
      this.#unexamined++;
      return this.endAll('changed');
    }
    this.#wakeObservers(changes);
    this.#wakeContenders(changes);
  }

  endAll(end: WaitEnd): void {
    for (const wait of this.#all()) wait.resume(end);
  }

  endOverdue(now_ms: number): void {
    for (const wait of this.#all()) if (wait.deadline_ms <= now_ms) wait.resume('late');
  }

  /** Keeps the keys of waiting contenders in their queues. */
  renewLeasesIfDue(now_ms: number): void {
    if (this.#contenders.size === 0 || now_ms - this.#renewed_ms < RENEWAL_MS) return;
    this.#renewed_ms = now_ms;
    const leases = new Set([...this.#contenders].flatMap(({ lease }) => lease ?? []));
    this.client.renewInBackground([...leases], RENEWAL_MS);
  }

  #all(): readonly Wait[] {
    return [...this.#contenders, ...this.#observers];
  }

  #wakeObservers({ events }: AppliedChanges): void {
    if (this.#observers.size === 0) return;
    for (const event of events.flatMap((write) => write.events)) {
      for (const { name, resume } of this.#observers) if (isBelow(name, event.kv.key)) resume('changed');
    }
  }

  #wakeContenders(changes: AppliedChanges): void {
    if (this.#queueReads === 0 && this.#contenders.size === 0) return;
    const deleted = new Set<string>();
    for (const { events } of changes.events) {
      for (const event of events) if (event.type === 'delete') deleted.add(event.kv.key.toHex());
    }
    if (deleted.size === 0) return;
    this.#lastDeletion = changes.revision;
    if (this.#queueReads > 0) for (const key of deleted) this.#deletedDuringReads.set(key, changes.revision);
    for (const { key, ahead, resume } of [...this.#contenders]) {
      if (deleted.has(ahead) || deleted.has(key)) resume('changed');
    }
  }
}
