/**
 * Counts the memory of a member's watchers, and decides whether another one fits. The shares below are fractions of the
 * member's memory limit for data. Watchers have a budget of their own: they do not count against that limit, and none
 * is cancelled when the data grows.
 */
import { memoryCosts, watcherBytes } from '../../common/api/memory.js';
import type { Origin } from '../../common/api/origin.js';
import type { WatchCreate } from '../../common/api/watch-types.js';
import { MEMORY_WARNING_SHARE } from '../../common/operations/status.js';
import type { Logger, NodePorts } from '../shared/ports.js';
import { ongoingWarning } from '../shared/logging/ongoing-warning.js';
import type { WatcherMemoryUse } from '../shared/views/views.js';

/** New watchers get the memory that data leaves free, within these bounds. */
const NEW_SHARE_MIN = 0.25;
const NEW_SHARE_MAX = 0.8;
/** A watcher with a start revision may be resuming. It gets a larger share, so that it is not crowded out. */
const RESUMING_SHARE = 0.9;
/** The rest is for clients with fewer watchers than this, so that one program cannot lock the others out. */
const FEW_WATCHERS = 100;
const FEW_WATCHERS_BYTES = FEW_WATCHERS * (memoryCosts.watcher + memoryCosts.watched_range);

type Counted = Pick<WatchCreate, 'ranges' | 'origin' | 'start_revision'>;

export class WatcherMemory {
  #bytes = 0;
  readonly #bytesByClient = new Map<Origin | undefined, number>();
  #hasRejected = false;
  readonly #warnLow;
  readonly #warnFull;

  constructor(
    private readonly kv: Pick<NodePorts['kv'], 'memory'>,
    logger: Logger,
  ) {
    this.#warnLow = ongoingWarning(
      logger,
      'memory-for-watchers-low',
      'memory for watchers is nearly full: cancel watchers, or add memory',
      'memory for watchers is no longer nearly full',
    );
    this.#warnFull = ongoingWarning(
      logger,
      'memory-for-watchers-full',
      'memory for watchers is full: rejecting watchers',
      'no longer rejecting watchers',
    );
  }

  get use(): WatcherMemoryUse {
    const { memory_in_use, memory_limit } = this.kv.memory;
    const free_bytes = Math.max(memory_limit - memory_in_use, NEW_SHARE_MIN * memory_limit);
    const limit_bytes = Math.min(free_bytes, NEW_SHARE_MAX * memory_limit);
    return { watcher_memory_in_use: this.#bytes, watcher_memory_limit: Math.floor(limit_bytes) };
  }

  /** Whether the watcher fits. A rejection is logged at the next tick. */
  admits(create: Counted): boolean {
    const bytes = watcherBytes(create);
    const fits = this.#bytes + bytes <= this.#limitFor(create, bytes);
    if (!fits) this.#hasRejected = true;
    return fits;
  }

  add(create: Pick<Counted, 'ranges'>, origin: Origin | undefined): void {
    this.#count(origin, watcherBytes(create));
  }

  remove(create: Pick<Counted, 'ranges'>, origin: Origin | undefined): void {
    this.#count(origin, -watcherBytes(create));
  }

  tick(now_ms: number): void {
    const figures = { ...this.use };
    this.#warnLow(now_ms, this.#bytes > MEMORY_WARNING_SHARE * figures.watcher_memory_limit, figures);
    this.#warnFull(now_ms, this.#hasRejected, figures);
    this.#hasRejected = false;
  }

  #limitFor({ origin, start_revision }: Counted, bytes: number): number {
    const { memory_limit } = this.kv.memory;
    const client_bytes = this.#bytesByClient.get(origin) ?? 0;
    if (client_bytes + bytes <= FEW_WATCHERS_BYTES) return memory_limit;
    return start_revision > 0 ? RESUMING_SHARE * memory_limit : this.use.watcher_memory_limit;
  }

  #count(origin: Origin | undefined, bytes: number): void {
    this.#bytes += bytes;
    const client_bytes = (this.#bytesByClient.get(origin) ?? 0) + bytes;
    if (client_bytes === 0) this.#bytesByClient.delete(origin);
    else this.#bytesByClient.set(origin, client_bytes);
  }
}
