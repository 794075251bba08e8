/** The keys of an unfinished copy, on disk. Pages and changes arrive in any order, and are read back in key order. */
import type { KeyValue } from '../../common/api/store-types.js';
import type { Engine, EngineFactory, EngineWrite } from '../engine/ports.js';
import { asBuffer } from '../rows/bytes.js';
import { decodeRecord, encodeRecord } from '../state/revision-record.js';

const DIRECTORY = 'draft';
/** A row is `FIRST | key`, with the value `mod_revision:8 | record`. */
const FIRST = Uint8Array.of(1);
const AFTER_ALL = Uint8Array.of(2);
const REVISION_BYTES = 8;
const PAGE_BYTES = 2 * 1024 * 1024;

/** Calls must not overlap. Nothing is synced, because no draft is used after a restart. */
export class Draft {
  #engine: Engine | null = null;

  constructor(private readonly engines: EngineFactory) {}

  /** A key with version 0 is deleted. */
  async write(kvs: readonly KeyValue[]): Promise<void> {
    if (kvs.length === 0) return;
    this.#engine ??= await this.engines.open(DIRECTORY);
    await this.#engine.write(kvs.map(writeOf), false);
  }

  async *pages(): AsyncIterable<readonly KeyValue[]> {
    for await (const rows of this.#engine?.iterate(FIRST, AFTER_ALL, PAGE_BYTES) ?? []) {
      yield rows.map(([, value]) => decodeRecord(value.subarray(REVISION_BYTES), asBuffer(value).readDoubleBE()));
    }
  }

  async clear(): Promise<void> {
    const engine = this.#engine;
    this.#engine = null;
    // An engine with a failed write may also fail to close.
    await engine?.close().catch(() => undefined);
    await this.engines.destroy(DIRECTORY);
  }
}

function writeOf(kv: KeyValue): EngineWrite {
  const key = Buffer.concat([FIRST, kv.key]);
  if (kv.version === 0) return { type: 'delete', key };
  const revision = Buffer.alloc(REVISION_BYTES);
  revision.writeDoubleBE(kv.mod_revision);
  return { type: 'put', key, value: Buffer.concat([revision, encodeRecord({ tombstone: false, kv })]) };
}
