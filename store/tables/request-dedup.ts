/**
 * Deduplication by request id: replicated state that makes a write sent twice apply once. Each applied write leaves a
 * *record* with its id, its result, and a *digest* of the request, which shows if the id is reused for another request.
 * A retry gets the recorded result. Records are kept for a fixed number of log entries, the *window*.
 *
 * A record counts as soon as it is applied. Each flush stores its new records as one *row* of the engine. Once outside
 * the window, a record is dropped when the flush that covers it is durable. Only the newest results stay in memory. An
 * older result is read from its row when a retry asks for it.
 */
import type { RequestId } from '../../common/api/store-types.js';
import type { CommandResult } from '../../common/operations/commands.js';
import { limits } from '../../common/limits.js';
import { assertionFailed, check } from '../../common/base/assertions.js';
import type { Gist } from '../../common/api/gist.js';
import { EMPTY } from '../../common/base/bytes.js';
import { after, type Eventually } from '../../common/base/eventually.js';
import { DamagedStateError } from '../errors.js';
import type { Revision } from '../../common/raft-types.js';
import { BytesReader, makeWriter } from '../rows/varint.js';
import { readResult, type RecordedResult } from './recorded-result.js';
import { numberKey, numberOfKey, prefixRange, requestsPrefix } from '../rows/keys.js';
import { toLatin1 } from '../rows/bytes.js';
import { ClientRequests } from './client-requests.js';
import type { Engine, EnginePair, EngineWrite } from '../engine/ports.js';
import { PAGE_BYTES, type Pages, type ReplicatedTable, ROW_BYTES, type TableFlush } from './replicated-table.js';

export interface RequestRecord {
  /** The index of the log entry that applied the request. */
  readonly index: number;
  /** The client's random bits as latin-1. */
  readonly client: string;
  readonly number: number;
  readonly digest: number;
  readonly result: RecordedResult;
  /** Of a truncated result. It is no part of the replicated state, so a restart loses it. */
  readonly gist?: Gist | undefined;
}

/** A record in memory. */
interface Remembered extends Omit<RequestRecord, 'result' | 'gist'> {
  /** Null once the result is evicted from memory. It is then read from the engine. */
  result: RecordedResult | null;
  /** 0 for a result that is a number. */
  readonly result_bytes: number;
}

/**
 * When the entry at `index` is applied, the records at or below the returned index are outside the window.
 * [safety] Its length is replicated state, not a flag: it is part of command version 1.
 */
export const oldestForgotten = (index: number): number => Math.max(0, index - limits.request_window_entries);

let lastClient = '';

/** A client's requests come in runs, and the records of a run share one string. */
export function clientName(client: Uint8Array): string {
  let isSame = client.length === lastClient.length;
  for (let at = 0; isSame && at < client.length; at++) isSame = client[at] === lastClient.charCodeAt(at);
  if (!isSame) lastClient = toLatin1(client);
  return lastClient;
}

/** The encoded size of a typical record's numbers and lengths: see `encodeRecords`. */
const NUMBERS_BYTES = 16;

/** What a packed result takes in memory besides its bytes. */
const VIEW_BYTES = 112;

const storedBytes = ({ client, result_bytes }: Remembered): number => NUMBERS_BYTES + client.length + result_bytes;

const heldBytes = ({ result }: Remembered): number => (result instanceof Uint8Array ? VIEW_BYTES + result.length : 0);

export class RequestTable implements ReplicatedTable {
  readonly #clients = new Map<string, ClientRequests<Remembered>>();
  /** By log index. */
  readonly #gists = new Map<number, Gist>();
  /** Oldest first. The first `#dropped` slots are empty. */
  #order: (Remembered | undefined)[] = [];
  #dropped = 0;
  /** The records in the slots before this one hold no packed result. */
  #released = 0;
  #held_bytes = 0;
  #record_bytes = 0;
  #newestIndex = 0;
  /** The last log index of each of the table's rows in the engine, oldest first. */
  readonly #rows: number[] = [];
  /** The row that was read last. Retries come in runs, so most of them need it again. */
  #lastRead: { readonly to: number; readonly row: WeakRef<Uint8Array> } | null = null;

  get bytes(): number {
    return this.#record_bytes + this.#rows.length * ROW_BYTES;
  }

  /** The result for a request found at log index `index`, or null if it is new and must be applied. */
  lookup(
    engine: Engine,
    request: RequestId,
    digest: number,
    index: number,
    revision: Revision,
  ): Eventually<CommandResult> | null {
    const oldest = oldestForgotten(index);
    const known = this.#clients.get(clientName(request.client))?.get(request.number);
    if (known !== undefined && known.index > oldest) {
      if (known.digest !== digest) return { type: 'error', error: 'RequestIdReused', revision };
      const result = known.result === null ? this.#read(engine, known.index) : readResult(known.result);
      const gist = this.#gists.get(known.index);
      return gist === undefined ? result : after(result, (found) => ({ ...found, ...gist }));
    }
    // [safety] A request first sent before the window began may have been applied and forgotten.
    return request.since < oldest ? { type: 'error', error: 'RequestExpired', revision } : null;
  }

  /** [safety] The row stays while its record is in the window, and every member reads the same result from it. */
  async #read(engine: Engine, index: number): Promise<CommandResult> {
    const to = this.#rows.find((end) => end >= index) ?? 0;
    let row = this.#lastRead?.to === to ? this.#lastRead.row.deref() : undefined;
    row ??= (await engine.getMany([numberKey(requestsPrefix, to)]))[0] ?? EMPTY;
    this.#lastRead = { to, row: new WeakRef(row) };
    for (const record of decodeRecords(row)) if (record.index === index) return readResult(record.result);
    throw new DamagedStateError(`store: the recorded result of log entry ${index} is missing`);
  }

  has({ client, number }: RequestId): boolean {
    return this.#clients.get(clientName(client))?.get(number) !== undefined;
  }

  add({ index, client, number, digest, result, gist }: RequestRecord): void {
    if (index < this.#newestIndex) assertionFailed('requests are recorded in the order of the log', { index });
    this.#newestIndex = index;
    const record = {
      index,
      client,
      number,
      digest,
      result,
      result_bytes: typeof result === 'number' ? 0 : result.length,
    };
    this.#clients.getOrInsertComputed(record.client, () => new ClientRequests()).add(record);
    if (gist !== undefined) this.#gists.set(index, gist);
    this.#order.push(record);
    this.#record_bytes += storedBytes(record);
    this.#held_bytes += heldBytes(record);
  }

  async load(engine: Engine, index: number): Promise<void> {
    const oldest = oldestForgotten(index);
    for await (const rows of engine.iterate(...prefixRange(requestsPrefix), PAGE_BYTES)) {
      for (const [key, row] of rows) {
        this.#rows.push(numberOfKey(key));
        for (const record of decodeRecords(row)) if (record.index > oldest) this.add(record);
      }
      this.#release(index);
    }
  }

  commit(): void {
    // Nothing to do: each record already has its entry's index.
  }

  flush(index: number): TableFlush {
    const oldest = oldestForgotten(index);
    const kept = this.#rows.findIndex((to) => to > oldest);
    const records = this.#between(this.#rows.at(-1) ?? 0, index);
    const forgotten = this.#rows.splice(0, kept < 0 ? this.#rows.length : kept);
    const writes = forgotten.map((to): EngineWrite => ({ type: 'delete', key: numberKey(requestsPrefix, to) }));
    if (records.length > 0) {
      writes.push({ type: 'put', key: numberKey(requestsPrefix, index), value: encodeRecords(records) });
      this.#rows.push(index);
    }
    const done = (): void => {
      this.#forget(oldest);
      this.#release(index);
    };
    return { writes, done };
  }

  /** Hashes records, not rows: row boundaries depend on when this member flushed. */
  hashed(engine: Engine, index: number): readonly Pages[] {
    return [recordsAfter(oldestForgotten(index), engine.iterate(...prefixRange(requestsPrefix), PAGE_BYTES))];
  }

  /** The records of the entries after `after`, up to `last`. They are not flushed, so they have their results. */
  #between(after: number, last: number): readonly RequestRecord[] {
    const end = (index: number): number => this.#order.findLastIndex((each) => (each?.index ?? 0) <= index) + 1;
    const first = end(after);
    // Results are released oldest first, so one comparison covers all of these records.
    check(first >= this.#released, 'a request keeps its result until it is flushed', { after, last });
    return this.#order.slice(first, end(last)) as RequestRecord[];
  }

  #forget(oldest: number): void {
    for (;;) {
      const record = this.#order[this.#dropped];
      if (record === undefined || record.index > oldest) break;
      const numbers = this.#clients.get(record.client);
      numbers?.remove(record);
      if (numbers?.isEmpty) this.#clients.delete(record.client);
      this.#gists.delete(record.index);
      this.#record_bytes -= storedBytes(record);
      this.#held_bytes -= heldBytes(record);
      this.#order[this.#dropped] = undefined;
      this.#dropped++;
    }
    const isEmpty = this.#dropped === this.#order.length;
    check(isEmpty === (this.#clients.size === 0), 'a client is known as long as it has a recorded request');
    check(!isEmpty || (this.#record_bytes === 0 && this.#held_bytes === 0), 'an empty request table counts no bytes');
    this.#released = Math.max(this.#released, this.#dropped);
    if (this.#dropped < 1024 || this.#dropped < this.#order.length / 2) return;
    this.#order = this.#order.slice(this.#dropped);
    this.#released -= this.#dropped;
    this.#dropped = 0;
  }

  /** Evicts the oldest flushed results until the rest fit. Small results are evicted too, since they share buffers. */
  #release(flushed: number): void {
    while (this.#held_bytes > limits.remembered_answers_bytes_max) {
      const record = this.#order[this.#released];
      if (record === undefined || record.index > flushed) return;
      this.#held_bytes -= heldBytes(record);
      if (record.result_bytes > 0) record.result = null;
      this.#released++;
    }
  }
}

/** The encoded records of the entries after `oldest`, under empty keys. */
async function* recordsAfter(oldest: number, pages: Pages): AsyncIterable<readonly EnginePair[]> {
  const withoutOld = (row: Uint8Array): Uint8Array => {
    const [first] = decodeRecords(row);
    if (first === undefined || first.index > oldest) return row;
    return encodeRecords([...decodeRecords(row)].filter(({ index }) => index > oldest));
  };
  for await (const rows of pages) yield rows.map(([, row]) => [EMPTY, withoutOld(row)]);
}

const writer = makeWriter();

/** Many records in one row. */
function encodeRecords(records: Iterable<RequestRecord>): Buffer {
  for (const record of records) {
    writer.number(record.index);
    writer.latin1(record.client);
    writer.number(record.number);
    writer.number(record.digest);
    if (typeof record.result === 'number') {
      writer.number(0);
      writer.number(record.result);
    } else {
      writer.number(1);
      writer.bytes(record.result);
    }
  }
  return writer.take();
}

/** The results are views of `row`. That wastes little, since a row's records are dropped at about the same time. */
function* decodeRecords(row: Uint8Array): Iterable<RequestRecord> {
  const reader = new BytesReader(row);
  while (!reader.done) {
    const index = reader.number();
    const client = reader.latin1();
    const number = reader.number();
    const digest = reader.number();
    const result = reader.number() === 0 ? reader.number() : reader.bytes();
    yield { index, client, number, digest, result };
  }
}
