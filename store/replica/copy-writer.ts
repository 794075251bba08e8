/**
 * Writes the keys of one revision into an empty engine, as a state without history. The keys come in order, so the
 * pages of the key index are written as they come: memory does not grow, and opening the state replays nothing.
 */
import type { KeyValue } from '../../common/api/store-types.js';
import { invariant } from '../../common/base/invariant.js';
import type { Engine, EngineWrite } from '../engine/ports.js';
import { toLatin1 } from '../rows/bytes.js';
import { numberPartKey, pagePrefix } from '../rows/keys.js';
import { EMPTY_MARK, page } from '../state/index-journal.js';
import { append } from '../state/key-history.js';
import { encodeRecord, revisionKey } from '../state/revision-record.js';
import { type Base, baseKey, EMPTY_BASE, encodeJson, positionWrite } from '../state/store-state.js';
import { compactionWrite } from '../state/usage.js';
import { moveWrites } from '../tables/lease-table.js';

const PAGE_KEYS = 2_000;
const COUNTERS = 2 ** 21;

export class CopyWriter {
  /**
   * The next position in each revision, since its keys need distinct ones. Revisions that share a counter just skip
   * positions. Most keys get position 0, which takes the least space in the key index.
   */
  readonly #positions = new Uint32Array(COUNTERS);
  readonly #records = { records: 0, record_bytes: 0 };
  readonly #pages = { pages: 0, page_bytes: 0 };
  #lastKey = '';
  /** The number of keys passed to `add` and not yet written. It stays above 0 after a failed write. */
  #unwritten = 0;

  constructor(
    private readonly engine: Engine,
    private readonly revision: number,
    private readonly timeline: number,
  ) {}

  async add(kvs: readonly KeyValue[]): Promise<void> {
    this.#unwritten += kvs.length;
    for (let at = 0; at < kvs.length; at += PAGE_KEYS) {
      await this.engine.write(this.#writesOf(kvs.slice(at, at + PAGE_KEYS)), false);
    }
    this.#unwritten -= kvs.length;
  }

  /** The state is durable when this resolves. `index` is the number of its first batch. */
  async finish(index: number): Promise<void> {
    const { revision, timeline } = this;
    invariant(this.#unwritten === 0, 'a finished copy lacks no key', { unwritten: this.#unwritten });
    const mark = { ...EMPTY_MARK, ...this.#records, index, revision, compact_revision: revision };
    const base: Base = { ...EMPTY_BASE, ...this.#pages, mark, copied_revision: revision };
    const write: EngineWrite = { type: 'put', key: baseKey, value: encodeJson(base) };
    await this.engine.write([write, compactionWrite(revision, mark), positionWrite({ timeline, revision })], true);
  }

  #writesOf(kvs: readonly KeyValue[]): readonly EngineWrite[] {
    const writes: EngineWrite[] = [];
    const entries = kvs.map((kv) => {
      const { mod_revision: main, create_revision: create, version } = kv;
      const key = toLatin1(kv.key);
      invariant(key > this.#lastKey && main <= this.revision, 'a copy has the keys of one revision, in order', {
        main,
      });
      this.#lastKey = key;
      const sub = this.#positions[main % COUNTERS] ?? 0;
      this.#positions[main % COUNTERS] = sub + 1;
      const value = encodeRecord({ tombstone: false, kv });
      this.#records.records++;
      this.#records.record_bytes += value.length;
      writes.push({ type: 'put', key: revisionKey(main, sub), value }, ...moveWrites(key, { from: 0n, to: kv.lease }));
      return { key, history: append(undefined, { main, sub, tombstone: false, create, version }) };
    });
    // `page` is shared within the process, so nothing may throw or wait while it is filled.
    for (const { key, history } of entries) page.add(key, history);
    const value = page.take();
    this.#pages.page_bytes += value.length;
    writes.push({ type: 'put', key: numberPartKey(pagePrefix, EMPTY_BASE.generation, this.#pages.pages), value });
    this.#pages.pages++;
    return writes;
  }
}
