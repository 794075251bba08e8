/**
 * The follower's side of a snapshot transfer. A follower that needs entries which the leader's log no longer has gets
 * an *offer* of a snapshot instead (offers.ts). It pulls the snapshot to its disk in numbered chunks, and hands it to
 * the log actor to install.
 */
import type { EffectOf, Index } from '../../common/raft-types.js';
import { DiskError } from '../../store/errors.js';
import { failIn, post, postIfOpen, type System } from '../shared/messages/dispatch.js';
import type { NodePorts } from '../shared/ports.js';
import { pullAhead } from './chunks.js';

/** A fetch can be abandoned at any moment, even while it waits for a chunk that never comes. */
interface Fetch {
  readonly offer: EffectOf<'fetchSnapshot'>;
  /** Ends the wait for the chunk that is being pulled. */
  giveUp: () => void;
}

const PULL_TRIES = 5;

export class Fetcher {
  /** The fetch under way, until its snapshot is handed to the log. Any other fetch stops at its next step. */
  #current: Fetch | null = null;
  /** Resolves when the last fetch has ended. Only one fetch at a time writes to the disk. */
  #ended = Promise.resolve();

  constructor(
    private readonly ports: Pick<NodePorts, 'snapshots' | 'peers' | 'logger'>,
    private readonly system: System,
  ) {}

  /** The last index of the snapshot that is being fetched, or null. */
  get index(): Index | null {
    return this.#current?.offer.snapshot.index ?? null;
  }

  start(offer: EffectOf<'fetchSnapshot'>): void {
    const { index, size_bytes } = offer.snapshot;
    const fetch: Fetch = { offer, giveUp: () => undefined };
    const fields = { from: offer.from, index, size_bytes };
    this.ports.logger.info('fetching a snapshot', { code: 'catching-up', subcode: 'fetching-snapshot', ...fields });
    this.#current = fetch;
    this.#ended = this.#ended
      .then(() => this.#run(fetch))
      .catch((error: unknown) => {
        // [safety] A disk error stops the node and is never retried.
        if (error instanceof DiskError) return failIn(this.system, 'snapshot', 'fetchSnapshot')(error);
        if (this.#current === fetch) this.#fail(fetch, error instanceof Error ? error.message : String(error));
      });
  }

  /** A snapshot that was fully received is still installed, and Raft is notified as usual. */
  abandon(): void {
    const fetch = this.#current;
    if (fetch === null) return;
    fetch.giveUp();
    this.#fail(fetch, 'the member that offered it is no longer the leader');
  }

  close(): void {
    this.#current?.giveUp();
    this.#current = null;
  }

  #fail({ offer }: Fetch, reason: string): void {
    const { index } = offer.snapshot;
    this.#current = null;
    this.ports.logger.warn('failed to install a snapshot', { index, reason });
    postIfOpen(this.system, 'snapshot', { type: 'fetchFailed', index, reason });
  }

  /** [safety] The log makes the snapshot current only after all of it is verified and synced. */
  async #run(fetch: Fetch): Promise<void> {
    if (this.#current !== fetch) return;
    const { snapshot } = fetch.offer;
    const sink = await this.ports.snapshots.receive();
    const nextChunk = pullAhead((number) => this.#pull(fetch, number));
    try {
      for (;;) {
        const chunk = await this.#unlessGivenUp(fetch, nextChunk);
        if (chunk === null) break;
        await sink.add(chunk);
      }
      const received = await sink.finish();
      if (this.#current !== fetch) return;
      this.#current = null;
      const { index, size_bytes } = snapshot;
      this.ports.logger.info('snapshot received', {
        code: 'catching-up',
        subcode: 'snapshot-received',
        index,
        size_bytes,
      });
      post(this.system, 'log', { type: 'install', ...received });
    } catch (error) {
      await sink.abort();
      throw error;
    }
  }

  /**
   * Each wait gets a promise of its own. On Node.js 26.0, a race against one promise for the whole fetch would keep
   * every chunk in memory.
   */
  #unlessGivenUp<T>(fetch: Fetch, start: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      fetch.giveUp = () => reject(new Error('the snapshot download was abandoned'));
      if (this.#current === fetch) start().then(resolve, reject);
      else fetch.giveUp();
    });
  }

  async #pull(fetch: Fetch, number: number): Promise<Uint8Array | null> {
    const { from, snapshot } = fetch.offer;
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.ports.peers.pull(from, snapshot, number);
      } catch (error) {
        if (attempt === PULL_TRIES || this.#current !== fetch) throw error;
      }
    }
  }
}
