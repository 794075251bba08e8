/** The hub's two channels: which bundles watch a key, and up to which revision their live watchers were served. */
import { invariant } from '../../common/base/invariant.js';
import { makeRangeIndex } from '../../machines/range-index.js';
import type { Bundle } from './session.js';

/** Watchers that receive each revision together. */
export class Channel {
  readonly #index = makeRangeIndex<Bundle>();
  #delivered: number;
  #receiversChosen: number;

  constructor(revision: number) {
    this.#delivered = revision;
    this.#receiversChosen = revision;
  }

  /** Live watchers were sent everything up to this revision. */
  get delivered(): number {
    return this.#delivered;
  }

  /** The receivers of revisions up to this one are already chosen. A new watcher must read those from the store. */
  get receiversChosen(): number {
    return this.#receiversChosen;
  }

  get isEmpty(): boolean {
    return this.#index.isEmpty;
  }

  add(bundle: Bundle): void {
    for (const range of bundle.ranges) this.#index.add(range, bundle);
  }

  remove(bundle: Bundle): void {
    for (const range of bundle.ranges) this.#index.remove(range, bundle);
  }

  /** Visits each bundle that watches the key. */
  find(key: Uint8Array, visit: (bundle: Bundle) => void): void {
    this.#index.find(key, visit);
  }

  markReceiversChosen(revision: number): void {
    this.#receiversChosen = Math.max(this.#receiversChosen, revision);
  }

  markDelivered(revision: number): void {
    invariant(revision >= this.#delivered, 'a channel delivers revisions in order', revision);
    this.#delivered = revision;
    this.markReceiversChosen(revision);
  }
}

export class Channels {
  /** The watchers without `prev_kv`. */
  readonly plain: Channel;
  /** The watchers with `prev_kv`. They may trail the others, because previous values are read from the store. */
  readonly previous: Channel;

  constructor(revision: number) {
    this.plain = new Channel(revision);
    this.previous = new Channel(revision);
  }

  get isEmpty(): boolean {
    return this.plain.isEmpty && this.previous.isEmpty;
  }

  /** The live watchers of both channels were sent everything up to this revision. */
  get delivered(): number {
    return Math.min(this.plain.delivered, this.previous.delivered);
  }

  of({ create }: Bundle): Channel {
    return create.prev_kv ? this.previous : this.plain;
  }
}
