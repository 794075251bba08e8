/** A watcher that a replica passes on to the cluster. If the copy holds its keys, it moves there as soon as it can. */
import { errorOf } from '../../../common/api/errors.js';
import type { Header } from '../../../common/api/store-types.js';
import type { WatchCreate } from '../../../common/api/watch-types.js';
import type { ClusterWatch, WatchEnd, WatchListener } from '../../../transport/etcd-api/cluster-port.js';
import type { LocalCopy } from './local-copy.js';

/** Ends before it is created. */
export function refusedWatch(listener: WatchListener, end: WatchEnd): ClusterWatch {
  let isCancelled = false;
  queueMicrotask(() => isCancelled || listener.ended(end));
  const nothing = (): void => undefined;
  return { pause: nothing, resume: nothing, requestProgress: nothing, cancel: () => void (isCancelled = true) };
}

/** Runs one call of the listener. `shown` has the revision that the client learns by it. */
type Deliver = (call: () => void, shown?: Header) => void;

export class PassedWatch implements ClusterWatch {
  #source: ClusterWatch;
  #queue = Promise.resolve();
  #queued = 0;
  #isPaused = false;
  #isOver = false;
  #progressFrom: number | null = null;

  /** `movable` has the watchers that wait to move to the copy. */
  constructor(
    private readonly copy: LocalCopy,
    private readonly create: WatchCreate,
    private readonly listener: WatchListener,
    private readonly movable: Set<PassedWatch>,
    open: (listener: WatchListener) => ClusterWatch,
  ) {
    this.#source = open(this.#relay((call, shown) => this.#enqueue(call, shown)));
  }

  get revision(): number | undefined {
    return this.#queued === 0 ? this.#source.revision : undefined;
  }

  pause(): void {
    this.#isPaused = true;
    this.#source.pause();
  }

  resume(): void {
    this.#isPaused = false;
    this.#source.resume();
    queueMicrotask(() => this.moveToCopy());
  }

  requestProgress(from: number): void {
    this.#progressFrom = from;
    this.#source.requestProgress(from);
  }

  cancel(): void {
    this.#isOver = true;
    this.movable.delete(this);
    this.#source.cancel();
  }

  /** Does nothing unless the copy has all events from the watcher's position on. */
  moveToCopy(): void {
    const { revision } = this;
    if (revision === undefined || this.#isPaused || !this.movable.has(this)) return;
    const rest = { ...this.create, initial_state: false, start_revision: revision + 1 };
    if (!this.copy.canWatch(rest)) return;
    this.cancel();
    this.listener.dropFragments();
    this.#source = this.copy.watch(rest, { ...this.#relay((call) => call()), created: () => undefined });
    if (this.#progressFrom !== null) this.#source.requestProgress(this.#progressFrom);
  }

  #relay(deliver: Deliver): WatchListener {
    const { listener } = this;
    const response: WatchListener['response'] = (header, wire) =>
      deliver(() => listener.response?.(header, wire), { ...header, revision: wire.revision });
    return {
      ...(listener.response !== undefined && { response }),
      created: (header, revision) => deliver(() => listener.created(header, revision), { ...header, revision }),
      fragment: (revision, events) => deliver(() => listener.fragment(revision, events)),
      dropFragments: () => deliver(() => listener.dropFragments()),
      events: (header, revision, events) =>
        deliver(() => listener.events(header, revision, events), { ...header, revision }),
      progress: (header, revision, requested) => {
        if (requested) this.#progressFrom = null;
        deliver(() => listener.progress(header, revision, requested), { ...header, revision });
      },
      ended: (end) => deliver(() => this.#end(end)),
    };
  }

  /** [safety] The client learns of a revision only once no local read can be older, even after a crash. */
  #enqueue(call: () => void, shown?: Header): void {
    this.#queued++;
    const noted = Promise.allSettled([shown && this.copy.noteAnswer(shown)]);
    this.#queue = this.#queue.then(async () => {
      const [{ status }] = await noted;
      if (!this.#isOver && status === 'rejected') this.#end({ compact_revision: 0, error: errorOf('NoLeader') });
      if (!this.#isOver) call();
      this.#queued--;
      this.moveToCopy();
    });
  }

  #end(end: WatchEnd): void {
    this.cancel();
    this.listener.ended(end);
  }
}
