/**
 * Deduplication by request id: replicated state that makes a write sent twice apply once. A record counts as soon as it
 * is applied. Once outside the window, it is dropped when the flush that covers it is durable.
 */
import type { RequestId } from '../../machines/common/api/store-types.js';
import type { CommandResult } from '../../machines/common/api/commands.js';
import { limits } from '../../machines/common/limits.js';
import { BytesReader, makeWriter } from '../state/varint.js';
import { readResult, type RecordedResult } from './recorded-result.js';
import { toLatin1 } from '../state/keys.js';
import { ClientRequests } from './client-requests.js';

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

/** The recorded result of a request, or null if it is new and must be applied. */
export type Answer = CommandResult | null;

export interface RequestTable {
  /** The answer for a request met at log index `index`; `error` decisions carry the store's `revision`. */
  lookup(request: RequestId, digest: number, index: number, revision: number): Answer;
  add(record: RequestRecord): void;
  /** Drops the records that no entry after `applied` can look up. */
  trim(applied: number): void;
  /** The records up to `applied` that a later entry could look up, oldest first. */
  remembered(applied: number): Iterable<RequestRecord>;
  readonly size: number;
  /** About what the records take when they are stored. */
  readonly bytes: number;
}

/** Records with an index at or below it are forgotten by the entry at `index`. */
export const oldestForgotten = (index: number): number => Math.max(0, index - WINDOW);

let lastClient = '';

/** A client's requests come in runs, and the records of a run share one string. */
export function clientName(client: Uint8Array): string {
  let isSame = client.length === lastClient.length;
  for (let at = 0; isSame && at < client.length; at++) isSame = client[at] === lastClient.charCodeAt(at);
  return isSame ? lastClient : (lastClient = toLatin1(client));
}

/** What `encodeRecords` makes of the numbers and lengths of a usual record. */
const NUMBERS_BYTES = 16;

const storedBytes = ({ client, result }: RequestRecord): number =>
  NUMBERS_BYTES + client.length + (typeof result === 'number' ? 0 : result.length);

export function makeRequestTable(): RequestTable {
  const clients = new Map<string, ClientRequests<RequestRecord>>();
  /** The first `dropped` slots are empty. */
  let order: (RequestRecord | undefined)[] = [];
  let dropped = 0;
  let bytes = 0;

  const forget = (record: RequestRecord): void => {
    const numbers = clients.get(record.client);
    numbers?.remove(record);
    bytes -= storedBytes(record);
    if (numbers?.isEmpty) clients.delete(record.client);
  };

  return {
    get size() {
      return order.length - dropped;
    },
    get bytes() {
      return bytes;
    },
    lookup(request, digest, index, revision) {
      const oldest = oldestForgotten(index);
      const known = clients.get(clientName(request.client))?.get(request.number);
      const error = (name: 'RequestIdReused' | 'RequestExpired'): CommandResult =>
        ({ type: 'error', error: name, revision }) as CommandResult;
      if (known !== undefined && known.index > oldest) {
        return known.digest === digest ? readResult(known.result) : error('RequestIdReused');
      }
      // [safety] A request first sent before the window began may have been applied and forgotten.
      return request.since < oldest ? error('RequestExpired') : null;
    },
    add(record) {
      let numbers = clients.get(record.client);
      if (numbers === undefined) {
        numbers = new ClientRequests();
        clients.set(record.client, numbers);
      }
      numbers.add(record);
      order.push(record);
      bytes += storedBytes(record);
    },
    trim(applied) {
      const oldest = oldestForgotten(applied);
      while (dropped < order.length && (order[dropped] as RequestRecord).index <= oldest) {
        forget(order[dropped] as RequestRecord);
        order[dropped++] = undefined;
      }
      if (dropped < 1024 || dropped < order.length / 2) return;
      order = order.slice(dropped);
      dropped = 0;
    },
    *remembered(applied) {
      const oldest = oldestForgotten(applied);
      for (let i = dropped; i < order.length; i++) {
        const record = order[i] as RequestRecord;
        if (record.index > applied) return;
        if (record.index > oldest) yield record;
      }
    },
  };
}

const writer = makeWriter();

/** Many records in one row. */
export function encodeRecords(records: Iterable<RequestRecord>): Buffer {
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

/** The outcomes are views of `row`: its records are forgotten at about the same time. */
export function* decodeRecords(row: Uint8Array): Iterable<RequestRecord> {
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
