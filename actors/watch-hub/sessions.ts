/**
 * The open sessions and their watchers: adds them, sends them responses, and ends them.
 *
 * A *session* is one client's watch stream. Its responses gather in an *outbox* until they are flushed. Those of its
 * watchers that have the same ranges and options form a *bundle*, and share each response. A *channel* is the index in
 * which a new event finds its bundles.
 */
import { type Origin, readOrigin } from '../../common/api/origin.js';
import type { Principal } from '../../common/api/principal.js';
import { normalize, toName } from '../../common/api/ranges.js';
import { type KeyRange, type WatchCreate, type WatchResponse, watchResponse } from '../../common/api/watch-types.js';
import { shownBytes } from '../../common/text/escaping.js';
import { clientOf } from '../../common/traffic/top.js';
import { denialOfOpen } from '../../machines/permission-checks.js';
import { advance, newWatcher } from '../../machines/watchers.js';
import type { WatchStream } from '../../transport/ports/client-api.js';
import type { HubContext } from './context.js';
import { beginsInPast, type Bundle, fragmented, HubSession, type WatcherRecord } from './session.js';

interface NewWatcher {
  readonly id: number;
  readonly create: WatchCreate;
  readonly principal: Principal;
  /** The first revision whose events it gets. */
  readonly first: number;
}

export class Sessions {
  readonly #byStream = new Map<WatchStream, HubSession>();
  /** The permissions that all watchers were checked against. */
  #authGeneration: object | null = null;
  #receivers = 0;

  constructor(private readonly context: HubContext) {}

  get size(): number {
    return this.#byStream.size;
  }

  /** Counts since startup. Each response with events adds the number of watchers that share it. */
  get receivers(): number {
    return this.#receivers;
  }

  all(): Iterable<HubSession> {
    return this.#byStream.values();
  }

  get(stream: WatchStream): HubSession | undefined {
    return this.#byStream.get(stream);
  }

  open(stream: WatchStream, user: string, window_bytes: number): HubSession {
    const session = new HubSession(stream, user, window_bytes, this.context.clock.now_ms());
    this.#byStream.set(stream, session);
    return session;
  }

  end(session: HubSession): void {
    if (session.ended) return;
    session.noteEnded();
    this.#byStream.delete(session.stream);
    for (const watcher of [...session.watchers.values()]) this.#removeWatcher(watcher);
    for (const { request } of session.waiting.splice(0)) {
      if (request.type === 'create') this.context.memory.remove(request.create, request.create.origin);
    }
    session.stream.close();
  }

  /* ---- sending ------------------------------------------------------------------------------------------------- */

  /** Puts events into the session's outbox, and counts them. */
  enqueueEvents({ session, create }: Bundle, response: WatchResponse): void {
    this.#receivers += response.watch_ids.length;
    this.context.traffic.countEvents(session, response);
    for (const part of fragmented(create, response)) session.enqueue(part);
  }

  /** Sends the outbox. A failed send leaves a gap, so the session ends and its client resumes elsewhere. */
  flushOrEnd(session: HubSession): void {
    // A flush that cancels a watcher leaves the cancellation in the outbox.
    while (session.hasQueued && !session.isBlocked && !session.ended) {
      const cancel = (watcher: WatcherRecord, cancel_reason: string) => this.cancel(watcher, { cancel_reason });
      if (!session.flush(this.context.status.header(), cancel)) this.end(session);
    }
  }

  /* ---- watchers ------------------------------------------------------------------------------------------------ */

  addWatcher(session: HubSession, { id, create, principal, first }: NewWatcher): void {
    const { kv, clock, rates, memory, channels, queue } = this.context;
    const bundle = this.#bundleFor(session, create);
    const { receiversChosen } = channels.of(bundle);
    const watcher: WatcherRecord = {
      id,
      principal,
      origin: create.origin,
      bundle,
      created_revision: kv.applied.revision,
      state: create.initial_state ? { phase: 'catchingUp', next: first } : newWatcher(first, receiversChosen),
      initial: create.initial_state ? { revision: first - 1, after: create.initial_after } : null,
      reading: false,
      span: null,
      responded_ms: clock.now_ms(),
    };
    rates.addWatcher(watcher, beginsInPast(create, kv.applied.revision));
    memory.add(bundle.create, watcher.origin);
    bundle.watchers.add(watcher);
    session.watchers.set(id, watcher);
    if (create.progress_notify) session.notified.add(watcher);
    queue.add(watcher);
  }

  cancel(watcher: WatcherRecord, why: Partial<WatchResponse> = {}): void {
    const { revision } = this.context.kv.applied;
    watcher.bundle.session.enqueue(watchResponse([watcher.id], revision, { ...why, canceled: true }));
    this.#removeWatcher(watcher);
  }

  /** Reports the oldest revision that can still be watched. */
  cancelCompacted(watcher: WatcherRecord): void {
    this.logCompacted(watcher.bundle.create.ranges, watcher.origin);
    this.cancel(watcher, { compact_revision: this.context.kv.applied.compact_revision });
  }

  logCompacted([range]: readonly KeyRange[], origin: Origin = ''): void {
    const { kv, compactedLog } = this.context;
    const client = clientOf(readOrigin(origin));
    const key = range && shownBytes(range.key);
    compactedLog.note(client, { key, client, compact_revision: kv.applied.compact_revision });
  }

  /**
   * [safety] Called before the hub handles each message. A change of permissions is applied before any later event is,
   * so a watcher that has lost its permission sees none of them.
   */
  cancelDenied(): void {
    const { kv } = this.context;
    if (this.#byStream.size === 0 || this.#authGeneration === kv.auth.generation) return;
    this.#authGeneration = kv.auth.generation;
    for (const session of [...this.all()]) {
      for (const watcher of [...session.watchers.values()]) {
        const denied = denialOfOpen(kv, watcher.principal, { op: 'watch.create', body: watcher.bundle });
        if (denied !== null) this.cancel(watcher, { cancel_reason: denied.message });
      }
      this.flushOrEnd(session);
    }
  }

  /** The rate meters survive when a repair restarts the actors, so the watchers must be removed from them. */
  close(): void {
    for (const { watchers } of this.all()) {
      for (const watcher of watchers.values()) this.context.rates.removeWatcher(watcher);
    }
  }

  #bundleFor(session: HubSession, create: WatchCreate): Bundle {
    const ranges = normalize(create.ranges);
    const name = bundleName(ranges, create);
    const known = session.bundles.get(name);
    if (known !== undefined) return known;
    const bundle: Bundle = { session, name, ranges, create, watchers: new Set() };
    session.bundles.set(name, bundle);
    this.context.channels.of(bundle).add(bundle);
    return bundle;
  }

  #removeWatcher(watcher: WatcherRecord): void {
    const { memory, queue, rates, channels } = this.context;
    const { bundle } = watcher;
    const { session } = bundle;
    watcher.state = advance(watcher.state, { type: 'cancelled' });
    if (session.watchers.get(watcher.id) === watcher) memory.remove(bundle.create, watcher.origin);
    session.watchers.delete(watcher.id);
    session.lagging.delete(watcher);
    session.notified.delete(watcher);
    queue.remove(watcher);
    rates.removeWatcher(watcher);
    bundle.watchers.delete(watcher);
    if (bundle.watchers.size > 0) return;
    session.bundles.delete(bundle.name);
    channels.of(bundle).remove(bundle);
  }
}

/** [safety] The lengths are included so that different ranges never get the same name, whatever their keys contain. */
function bundleName(ranges: readonly KeyRange[], { prev_kv, fragment, filters }: WatchCreate): string {
  const options = [prev_kv, fragment, filters.includes('noput'), filters.includes('nodelete')].map(Number).join('');
  const bounds = ranges.flatMap(({ key, range_end }) => [key.length, toName(key), range_end.length, toName(range_end)]);
  return [options, ...bounds].join();
}
