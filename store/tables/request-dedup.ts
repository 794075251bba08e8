/**
 * Deduplication by request id: replicated state that makes a write sent twice apply once. A record counts as soon as it
 * is applied. Once outside the window, it is dropped when the flush that covers it is durable.
 */
import type { RequestId } from '../../common/api/store-types.js';
import type { CommandResult } from '../../common/operations/commands.js';
import { limits } from '../../common/limits.js';
import { EMPTY } from '../../common/base/bytes.js';
import type { Revision } from '../../common/raft-types.js';
import { BytesReader, makeWriter } from '../rows/varint.js';
import { readResult, type RecordedResult } from './recorded-result.js';
import { numberKey, numberOfKey, prefixRange, requestsPrefix } from '../rows/keys.js';
import { toLatin1 } from '../rows/bytes.js';
import { ClientRequests } from './client-requests.js';
import type { Engine, EnginePair, EngineWrite } from '../engine/ports.js';
import { PAGE_BYTES, type Pages, type ReplicatedTable, ROW_BYTES, type TableFlush } from './replicated-table.js';

/** [safety] Replicated state, not a flag: this length is part of command version 1. */
const WINDOW = limits.request_window_entries;

export interface RequestRecord {
  /** The index of the log entry that applied the request. */
  readonly index: number;
  /** The client's random bits as latin-1. */
  readonly client: string;
  readonly number: number;
  readonly digest: number;
  readonly result: RecordedResult;
}

/** Records with an index at or below it are forgotten by the entry at `index`. */
export const oldestForgotten = (index: number): number => Math.max(0, index - WINDOW);

let lastClient = '';

/** A client's requests come in runs, and the records of a run share one string. */
export function clientName(client: Uint8Array): string {
  let isSame = client.length === lastClient.length;
  for (let at = 0; isSame && at < client.length; at++) isSame = client[at] === lastClient.charCodeAt(at);
  if (!isSame) lastClient = toLatin1(client);
  return lastClient;
}

/** What `encodeRecords` makes of the numbers and lengths of a usual record. */
const NUMBERS_BYTES = 16;

const storedBytes = ({ client, result }: RequestRecord): number =>
  NUMBERS_BYTES + client.length + (typeof result === 'number' ? 0 : result.length);

export class RequestTable implements ReplicatedTable {
  readonly #clients = new Map<string, ClientRequests<RequestRecord>>();
  /** Oldest first. The first `#dropped` slots are empty. */
  #order: (RequestRecord | undefined)[] = [];
  #dropped = 0;
  #record_bytes = 0;
  /** Its rows in the engine, oldest first, by the index that each ends at. */
  readonly #rows: number[] = [];

  get bytes(): number {
    return this.#record_bytes + this.#rows.length * ROW_BYTES;
  }

  /** The result for a request met at log index `index`, or null if it is new and must be applied. */
  lookup(request: RequestId, digest: number, index: number, revision: Revision): CommandResult | null {
    const oldest = oldestForgotten(index);
    const known = this.#clients.get(clientName(request.client))?.get(request.number);
    if (known !== undefined && known.index > oldest) {
      return known.digest === digest ? readResult(known.result) : { type: 'error', error: 'RequestIdReused', revision };
    }
    // [safety] A request first sent before the window began may have been applied and forgotten.
    return request.since < oldest ? { type: 'error', error: 'RequestExpired', revision } : null;
  }

  has({ client, number }: RequestId): boolean {
    return this.#clients.get(clientName(client))?.get(number) !== undefined;
  }

  add(record: RequestRecord): void {
    let numbers = this.#clients.get(record.client);
    if (numbers === undefined) {
      numbers = new ClientRequests();
      this.#clients.set(record.client, numbers);
    }
    numbers.add(record);
    this.#order.push(record);
    this.#record_bytes += storedBytes(record);
  }

  async load(engine: Engine, index: number): Promise<void> {
    const oldest = oldestForgotten(index);
    for await (const rows of engine.iterate(...prefixRange(requestsPrefix), PAGE_BYTES)) {
      for (const [key, row] of rows) {
        this.#rows.push(numberOfKey(key));
        for (const record of decodeRecords(row)) if (record.index > oldest) this.add(record);
      }
    }
  }

  commit(): void {
    // A record names its entry itself.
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
    return { writes, done: () => this.#forget(oldest) };
  }

  /** The records, and not the rows: these end where this member happened to flush. */
  hashed(_engine: Engine, index: number): readonly Pages[] {
    const page: EnginePair[] = [[EMPTY, encodeRecords(this.#between(oldestForgotten(index), index))]];
    return [[page]];
  }

  /** The records of the entries after `after`, up to `last`. */
  #between(after: number, last: number): readonly RequestRecord[] {
    const end = (index: number): number => this.#order.findLastIndex((each) => (each?.index ?? 0) <= index) + 1;
    return this.#order.slice(end(after), end(last)) as RequestRecord[];
  }

  #forget(oldest: number): void {
    for (;;) {
      const record = this.#order[this.#dropped];
      if (record === undefined || record.index > oldest) break;
      const numbers = this.#clients.get(record.client);
      numbers?.remove(record);
      if (numbers?.isEmpty) this.#clients.delete(record.client);
      this.#record_bytes -= storedBytes(record);
      this.#order[this.#dropped] = undefined;
      this.#dropped++;
    }
    if (this.#dropped < 1024 || this.#dropped < this.#order.length / 2) return;
    this.#order = this.#order.slice(this.#dropped);
    this.#dropped = 0;
  }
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

/** The results are views of `row`: its records are forgotten at about the same time. */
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
