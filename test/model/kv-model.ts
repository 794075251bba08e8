/**
 * The key-value store as a pure step function, naive and obviously right: it keeps the whole contents at every
 * revision. For comparison with the real one, and for linearizability checks. Shares no code with store/.
 */
import type {
  Compare,
  DeleteCause,
  KeyValue,
  OperationResult,
  DeleteResult,
  PutRequest,
  PutResult,
  RangeRequest,
  RangeResult,
  StoreEvent,
  TxnOperation,
  TxnRequest,
  TxnResult,
} from '../../common/api/store-types.js';
import type { CommandResult, CommandBody } from '../../common/operations/commands.js';
import type { ErrorName } from '../../common/api/errors.js';
import type { Lease } from '../../common/api/leases.js';
import type { Revision } from '../../common/raft-types.js';

/** Keys as hex, so that sorting them as text sorts them as bytes. */
type Contents = ReadonlyMap<string, KeyValue>;

export interface KvModel {
  readonly revision: number;
  readonly compact_revision: number;
  /** contents[r]: what stood there at revision r. */
  readonly contents: readonly Contents[];
  readonly leases: ReadonlyMap<bigint, Lease>;
}

const ALL = Uint8Array.of(0);
const NOTHING: Contents = new Map();
export const emptyModel: KvModel = {
  revision: 1,
  compact_revision: -1,
  contents: [NOTHING, NOTHING],
  leases: new Map(),
};

class Refused extends Error {
  constructor(readonly error: ErrorName) {
    super(error);
  }
}

export interface Step {
  readonly model: KvModel;
  readonly decision: CommandResult;
  /** The changes of keys, in order. */
  readonly events: readonly StoreEvent[];
}

export function step(model: KvModel, operation: CommandBody): Step {
  try {
    return execute(model, operation);
  } catch (error) {
    if (!(error instanceof Refused)) throw error;
    return { model, decision: { type: 'error', error: error.error, revision: model.revision as Revision }, events: [] };
  }
}

function execute(model: KvModel, operation: CommandBody): Step {
  if (operation.type === 'compact') {
    if (operation.revision <= model.compact_revision) throw new Refused('Compacted');
    if (operation.revision > model.revision) throw new Refused('FutureRev');
    const revision = model.revision as Revision;
    return {
      model: { ...model, compact_revision: operation.revision },
      decision: { type: 'compact', body: { revision } },
      events: [],
    };
  }
  const work: Work = { model, now: new Map(latest(model)), leases: new Map(model.leases), events: [] };
  const decision = isOfAnotherTable(operation) ? applyToLeases(work, operation) : apply(work, operation);
  const { leases, events } = work;
  const contents = events.length > 0 ? [...model.contents, work.now] : model.contents;
  return { model: { ...model, revision: revisionOf(work), contents, leases }, decision, events };
}

/** One write transaction at work: what the keys and leases are now, and what has changed. */
interface Work {
  readonly model: KvModel;
  readonly now: Map<string, KeyValue>;
  readonly leases: Map<bigint, Lease>;
  readonly events: StoreEvent[];
}

const latest = (model: KvModel): Contents => model.contents[model.revision] as Contents;
const revisionOf = (work: Work): Revision => (work.model.revision + (work.events.length > 0 ? 1 : 0)) as Revision;

const isOfAnotherTable = (body: CommandBody): body is Extract<CommandBody, { type: `${string}.${string}` }> =>
  body.type.includes('.');

function applyToLeases(work: Work, operation: CommandBody): CommandResult {
  const { leases } = work;
  switch (operation.type) {
    case 'lease.grant': {
      const { id, ttl_ms } = operation;
      if (leases.has(id)) throw new Refused('LeaseExist');
      leases.set(id, { id, ttl_ms, remaining_ms: 0 });
      return { type: 'lease.grant', body: { revision: revisionOf(work), id, ttl_ms } };
    }
    case 'lease.revoke': {
      if (!leases.delete(operation.id)) throw new Refused('LeaseNotFound');
      const attached = select(work.now, ALL, ALL).filter(({ lease }) => lease === operation.id);
      remove(work, attached, operation.expired ? 'lease expired' : 'lease revoked');
      return { type: 'lease.revoke', body: { revision: revisionOf(work) } };
    }
    case 'lease.checkpoint':
      for (const { id, remaining_ms } of operation.leases) {
        const lease = leases.get(id);
        if (lease !== undefined) leases.set(id, { ...lease, remaining_ms });
      }
      return { type: 'lease.checkpoint', body: { revision: revisionOf(work) } };
    default:
      throw new Error(`${operation.type} is not this model's`);
  }
}

function apply(work: Work, operation: Extract<CommandBody, { type: 'put' | 'delete' | 'txn' }>): CommandResult {
  if (operation.type === 'txn') {
    const chosen = choose(work, operation.txn);
    check(work, chosen);
    return { type: 'txn', body: run(work, chosen) };
  }
  if (operation.type === 'put') {
    checkPut(work, operation.put);
    return { type: 'put', body: (perform(work, operation) as { put: PutResult }).put };
  }
  return { type: 'delete', body: (perform(work, operation) as { delete: DeleteResult }).delete };
}

/* ---- transactions --------------------------------------------------------------------------------------------- */

interface Chosen {
  readonly succeeded: boolean;
  readonly list: readonly { readonly operation: TxnOperation; readonly nested: Chosen | null }[];
}

function choose(work: Work, txn: TxnRequest): Chosen {
  const succeeded = txn.compare.every((compare) => isTrue(work, compare));
  const list = (succeeded ? txn.success : txn.failure).map((operation) => ({
    operation,
    nested: 'txn' in operation ? choose(work, operation.txn) : null,
  }));
  return { succeeded, list };
}

function check(work: Work, chosen: Chosen): void {
  for (const { operation, nested } of chosen.list) {
    if (nested !== null) check(work, nested);
    if ('put' in operation) checkPut(work, operation.put);
    if ('range' in operation) checkRevision(work.model, operation.range.revision);
  }
}

function checkPut(work: Work, put: PutRequest): void {
  if (put.ttl_ms > 0 && work.leases.has(put.lease)) throw new Refused('LeaseExist');
  if (put.ttl_ms === 0 && put.lease !== 0n && !work.leases.has(put.lease)) throw new Refused('LeaseNotFound');
  if ((put.ignore_value || put.ignore_lease) && !work.now.has(hex(put.key))) throw new Refused('KeyNotFound');
}

function run(work: Work, chosen: Chosen): TxnResult {
  const responses: OperationResult[] = [];
  for (const { operation, nested } of chosen.list) {
    responses.push(nested === null ? perform(work, operation) : { txn: run(work, nested) });
  }
  return { revision: revisionOf(work), succeeded: chosen.succeeded, responses };
}

function isTrue(work: Work, compare: Compare): boolean {
  const kvs = select(work.now, compare.key, compare.range_end);
  if (kvs.length === 0) {
    const zero = { version: 0, create_revision: 0, mod_revision: 0, lease: 0n, value: new Uint8Array() };
    return compare.target !== 'value' && isTrueFor({ key: compare.key, ...zero }, compare);
  }
  return kvs.every((kv) => isTrueFor(kv, compare));
}

function isTrueFor(kv: KeyValue, compare: Compare): boolean {
  const [stored, given] = {
    version: [kv.version, compare.version],
    create: [kv.create_revision, compare.create_revision],
    mod: [kv.mod_revision, compare.mod_revision],
    lease: [kv.lease, compare.lease],
    value: [hex(kv.value), hex(compare.value)],
  }[compare.target] as [number, number];
  if (compare.result === 'equal') return stored === given;
  if (compare.result === 'not_equal') return stored !== given;
  return compare.result === 'greater' ? stored > given : stored < given;
}

/* ---- one operation -------------------------------------------------------------------------------------------- */

function perform(work: Work, operation: TxnOperation): OperationResult {
  if ('put' in operation) return performPut(work, operation.put);
  if ('range' in operation) {
    const { revision } = operation.range;
    const contents = revision > 0 && revision <= work.model.revision ? work.model.contents[revision] : work.now;
    return { range: rangeOf(contents as Contents, revisionOf(work), operation.range) };
  }
  if ('txn' in operation) throw new Error('a nested transaction is run, not performed');
  const { key, range_end, prev_kv } = operation.delete;
  const gone = select(work.now, key, range_end);
  remove(work, gone, 'user');
  return { delete: { revision: revisionOf(work), deleted: gone.length, prev_kvs: prev_kv ? gone : [] } };
}

function remove(work: Work, gone: readonly KeyValue[], cause: DeleteCause): void {
  const mod_revision = work.model.revision + 1;
  for (const { key } of gone) {
    work.now.delete(hex(key));
    const kv = { key, create_revision: 0, mod_revision, version: 0, value: new Uint8Array(), lease: 0n };
    work.events.push({ type: 'delete', kv, cause });
  }
}

function performPut(work: Work, put: PutRequest): OperationResult {
  const old = work.now.get(hex(put.key)) ?? null;
  const revision = (work.model.revision + 1) as Revision;
  const kv = {
    key: put.key,
    create_revision: old?.create_revision ?? revision,
    mod_revision: revision,
    version: (old?.version ?? 0) + 1,
    value: put.ignore_value && old !== null ? old.value : put.value,
    lease: put.ignore_lease && old !== null ? old.lease : put.lease,
  };
  work.now.set(hex(put.key), kv);
  work.events.push({ type: 'put', kv, cause: 'user' });
  const ownLease = put.ttl_ms > 0 ? put.lease : 0n;
  if (ownLease !== 0n && !work.leases.has(ownLease)) {
    work.leases.set(ownLease, { id: ownLease, ttl_ms: put.ttl_ms, remaining_ms: 0 });
  }
  return { put: { revision, prev_kv: put.prev_kv ? old : null, lease: ownLease } };
}

/* ---- reads ---------------------------------------------------------------------------------------------------- */

export function range(model: KvModel, request: RangeRequest): RangeResult | ErrorName {
  try {
    const revision = checkRevision(model, request.revision);
    return rangeOf(model.contents[revision] as Contents, model.revision as Revision, request);
  } catch (error) {
    if (error instanceof Refused) return error.error;
    throw error;
  }
}

function checkRevision(model: KvModel, revision: number): number {
  if (revision <= 0) return model.revision;
  if (revision > model.revision) throw new Refused('FutureRev');
  if (revision < model.compact_revision) throw new Refused('Compacted');
  return revision;
}

function rangeOf(contents: Contents, revision: Revision, request: RangeRequest): RangeResult {
  const all = select(contents, request.key, request.range_end);
  if (request.count_only) return { revision, kvs: [], more: false, count: all.length };
  const inBounds = (value: number, min: number, max: number): boolean =>
    !(min > 0 && value < min) && !(max > 0 && value > max);
  const kvs = all
    .filter((kv) => inBounds(kv.mod_revision, request.min_mod_revision, request.max_mod_revision))
    .filter((kv) => inBounds(kv.create_revision, request.min_create_revision, request.max_create_revision));
  const fieldOf = (kv: KeyValue): string | number =>
    ({
      key: hex(kv.key),
      version: kv.version,
      create: kv.create_revision,
      mod: kv.mod_revision,
      value: hex(kv.value),
    })[request.sort_target];
  const byField = (a: KeyValue, b: KeyValue): number =>
    fieldOf(a) < fieldOf(b) ? -1 : fieldOf(a) > fieldOf(b) ? 1 : 0;
  kvs.sort((a, b) => (request.sort_order === 'descend' ? -byField(a, b) : byField(a, b)));
  const cut = request.limit > 0 ? kvs.slice(0, request.limit) : kvs;
  const shown = request.keys_only ? cut.map((kv) => ({ ...kv, value: new Uint8Array() })) : cut;
  return { revision, kvs: shown, more: cut.length < kvs.length, count: all.length };
}

/** Whether a key, as hex, is in the range. */
function within(key: Uint8Array, range_end: Uint8Array): (name: string) => boolean {
  const from = hex(key);
  const to = hex(range_end);
  return (name) => (to === '' ? name === from : name >= from && (to === '00' || name < to));
}

export const isInRange = (key: Uint8Array, range: Pick<RangeRequest, 'key' | 'range_end'>): boolean =>
  within(range.key, range.range_end)(hex(key));

export const pairAt = (model: KvModel, key: Uint8Array, revision: number): KeyValue | null =>
  model.contents[revision]?.get(hex(key)) ?? null;

function select(contents: Contents, key: Uint8Array, range_end: Uint8Array): KeyValue[] {
  return [...contents.keys()]
    .filter(within(key, range_end))
    .sort()
    .map((name) => contents.get(name) as KeyValue);
}

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
