/** Removes the parts that an interrupted flush has written (write-batch.ts). */
import type { Engine, EnginePair, EngineWrite } from '../engine/ports.js';
import { toLatin1 } from '../rows/bytes.js';
import { prefixRange, revisionPrefix } from '../rows/keys.js';
import { moveWrites } from '../tables/lease-table.js';
import { PAGE_BYTES } from '../tables/replicated-table.js';
import { locationAt } from './key-history.js';
import type { KeyIndex } from './key-index.js';
import { decodeRecord, revisionKey } from './revision-record.js';
import { measureRecords } from './usage.js';

/** `index` and `revision` are those of the last complete flush. `parts` are the keys of the later journal rows. */
export async function rollBack(
  engine: Engine,
  index: KeyIndex,
  revision: number,
  parts: readonly Uint8Array[],
): Promise<void> {
  for await (const rows of engine.iterate(revisionKey(revision + 1, 0), prefixRange(revisionPrefix)[1], PAGE_BYTES)) {
    await engine.write(await undoRecords(engine, index, rows), true);
  }
  // [safety] The journal's rows go last: while they exist, the next start repeats this work.
  const deletes = parts.map((key): EngineWrite => ({ type: 'delete', key }));
  await engine.write(deletes, true);
}

/** Deletes the records and their attachments, and reattaches each key to the lease in its last flushed record. */
async function undoRecords(engine: Engine, index: KeyIndex, rows: readonly EnginePair[]): Promise<EngineWrite[]> {
  const writes: EngineWrite[] = [];
  const flushedRows: Uint8Array[] = [];
  for (const [row, record] of rows) {
    const { key, lease } = attachmentOf(record);
    writes.push({ type: 'delete', key: row }, ...moveWrites(key, { from: lease, to: 0n }));
    const history = index.get(key, Infinity);
    const location = history === undefined ? undefined : locationAt(history, Infinity);
    if (location !== undefined) flushedRows.push(revisionKey(location.main, location.sub));
  }
  await measureRecords(engine, flushedRows, (record) => {
    const { key, lease } = attachmentOf(record);
    writes.push(...moveWrites(key, { from: 0n, to: lease }));
  });
  return writes;
}

function attachmentOf(record: Uint8Array): { readonly key: string; readonly lease: bigint } {
  const { key, lease } = decodeRecord(record, 0);
  return { key: toLatin1(key), lease };
}
