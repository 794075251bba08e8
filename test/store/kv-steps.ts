/** Shorthands for store tests: requests with defaults, numbered entries, and a clock that never waits. */
import assert from 'node:assert/strict';
import { fromText } from '../../common/base/bytes.js';
import { encodeCommand } from '../../common/formats/codec.js';
import type {
  Compare,
  DeleteRequest,
  PutRequest,
  RangeRequest,
  RequestId,
  TxnOperation,
  TxnRequest,
} from '../../common/api/store-types.js';
import type { Author, CommandResult, CommandBody } from '../../common/operations/commands.js';
import { defaultCompare, defaultPut, defaultRange } from '../../common/api/default-requests.js';
import type { ErrorName } from '../../common/api/errors.js';
import type { Clock } from '../../common/base/clock.js';
import type { ClusterId, Entry, Index, Member, MemberId, Term } from '../../common/raft-types.js';
import type { LeaderChoices } from '../../common/operations/operation.js';
import type { AppliedChanges, AppliedEntry, KvStore } from '../../store/ports.js';

const NONE = new Uint8Array(0);
export const ALL = Uint8Array.of(0);

export const bytesOf = (value: string | Uint8Array): Uint8Array =>
  typeof value === 'string' ? fromText(value) : value;

type Given<T> = { readonly [K in keyof T]?: T[K] extends Uint8Array ? Uint8Array | string : T[K] };

function fill<T extends object>(defaults: T, given: Given<T>): T {
  const entries = Object.entries(given).map(([name, value]) => [
    name,
    typeof value === 'string' && defaults[name as keyof T] instanceof Uint8Array ? fromText(value) : value,
  ]);
  return { ...defaults, ...(Object.fromEntries(entries) as Partial<T>) };
}

export const rangeRequest = (key: string | Uint8Array, given: Given<RangeRequest> = {}): RangeRequest =>
  fill(defaultRange(bytesOf(key)), given);

export const putRequest = (
  key: string | Uint8Array,
  value: string | Uint8Array = '',
  given: Given<PutRequest> = {},
): PutRequest => fill(defaultPut(bytesOf(key)), { value, ...given });

export const deleteRequest = (key: string | Uint8Array, given: Given<DeleteRequest> = {}): DeleteRequest =>
  fill<DeleteRequest>({ key: bytesOf(key), range_end: NONE, prev_kv: false }, given);

export const compare = (
  key: string,
  target: Compare['target'],
  result: Compare['result'],
  given: Given<Compare> = {},
): Compare => fill(defaultCompare(bytesOf(key)), { target, result, ...given });

export const put = (...given: Parameters<typeof putRequest>): CommandBody & { type: 'put' } => ({
  type: 'put',
  put: putRequest(...given),
});
export const remove = (...given: Parameters<typeof deleteRequest>): CommandBody & { type: 'delete' } => ({
  type: 'delete',
  delete: deleteRequest(...given),
});
export const compact = (revision: number): CommandBody => ({ type: 'compact', revision });
export const beginTimeline = (id: number): CommandBody => ({ type: 'timeline.begin', id });
export const txnRequest = (
  compares: readonly Compare[],
  success: readonly TxnOperation[],
  failure: readonly TxnOperation[] = [],
): TxnRequest => ({ compare: compares, success, failure });
export const txn = (...given: Parameters<typeof txnRequest>): CommandBody & { type: 'txn' } => ({
  type: 'txn',
  txn: txnRequest(...given),
});

const notDrawn = (): never => assert.fail('nothing is drawn');
/** For requests that leave the leader nothing to draw. */
export const noChoices: LeaderChoices = { min_lease_ttl_ms: 0, random: { below: notDrawn, bytes: notDrawn } };

/** Time that passes by itself: timers fire in the next turns of the event loop. */
export const eagerClock: Clock = {
  now_ms: () => 0,
  wall_ms: () => 0,
  setTimeout: (fn) => setImmediate(fn),
  clearTimeout: (id) => clearImmediate(id as NodeJS.Immediate),
  soon: (fn) => void setImmediate(fn),
};

export const entryOf = (
  index: number,
  operation: CommandBody,
  request: RequestId | null = null,
  refused: ErrorName | null = null,
  principal?: Author,
): Entry => ({
  index: index as Index,
  term: 1 as Term,
  kind: 'command',
  data: encodeCommand({ request, refused, operation, principal }).slice(),
});

/** An operation, with its request id where it has one. */
export type Step =
  | CommandBody
  | {
      readonly operation: CommandBody;
      readonly request?: RequestId;
      readonly refused?: ErrorName;
      readonly principal?: Author;
    };

/** Drives one store through a log: each operation is the next entry. */
export class Driver {
  index: number;
  readonly entries: Entry[] = [];
  /** What the last call of `apply` or `run` changed. */
  changes: AppliedChanges = { index: 0, revision: 0, events: [] };

  constructor(
    readonly store: KvStore,
    applied = 0,
  ) {
    this.index = applied;
  }

  /** Decides without writing. */
  async apply(...operations: readonly Step[]): Promise<CommandResult[]> {
    const entries = operations.map((given) => {
      const full = 'type' in given ? { operation: given } : given;
      return entryOf(++this.index, full.operation, full.request ?? null, full.refused ?? null, full.principal);
    });
    this.entries.push(...entries);
    let applied: readonly AppliedEntry[] = [];
    while (applied.length < entries.length)
      applied = applied.concat(await this.store.apply(entries.slice(applied.length)));
    const events = applied.filter((entry) => entry.events.length > 0);
    this.changes = {
      index: this.index,
      revision: this.store.applied.revision,
      events: events.map((entry) => ({ revision: entry.revision, events: entry.events })),
    };
    return applied.map(({ result }) => result as CommandResult);
  }

  /** Decides and writes; the decision of the last one. */
  async run(...operations: readonly Step[]): Promise<CommandResult> {
    const decisions = await this.apply(...operations);
    await this.store.flush();
    return decisions.at(-1) as CommandResult;
  }

  async runForWritten(...operations: readonly Step[]): Promise<AppliedChanges> {
    await this.run(...operations);
    return this.changes;
  }
}

/** A plain view for comparing: text for bytes. */
export function plain(value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString('latin1');
  if (typeof value === 'bigint') return `${value}n`;
  if (Array.isArray(value)) return value.map(plain);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, plain(item)]));
}

export const clusterOf = (id: bigint): ClusterId => id as ClusterId;
export const memberOf = (id: bigint, name: string): Member => ({ id: id as MemberId, name });
