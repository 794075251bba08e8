/**
 * Applies a batch of committed entries to the *overlay*, the changes in memory that reads see before they are on disk.
 * `Pending` collects the same changes for the next flush. Each entry takes two steps: `applyCommand` executes it, which
 * may wait for the disk, and `commit` then makes its changes visible at once. That is not Raft's commit.
 */
import { newTally, type Tally } from '../../common/api/cost.js';
import { pairBytes } from '../../common/api/sizes.js';
import type { TxnOperation } from '../../common/api/store-types.js';
import { forEachOperation, isKeyOperation } from '../../common/api/transactions.js';
import { after, type Eventually } from '../../common/base/eventually.js';
import { RECORD_WORK, workOfBytes } from '../../common/base/time-slices.js';
import { decodeCommand } from '../../common/formats/codec.js';
import { limits } from '../../common/limits.js';
import type { Command, CommandBody, CommandResult } from '../../common/operations/commands.js';
import type { Entry, Revision } from '../../common/raft-types.js';
import type { AppliedEntry } from '../ports.js';
import { locateOne } from '../read/locate.js';
import type { Located } from '../read/range.js';
import { cachedRecord, visitRecords } from '../read/records.js';
import { toLatin1 } from '../rows/bytes.js';
import { UNCOUNTED } from '../state/read-budget.js';
import type { StoreState } from '../state/store-state.js';
import type { Pending } from '../state/write-batch.js';
import { recordResult, truncated, unrecordedGist } from '../tables/recorded-result.js';
import { clientName, type RequestRecord } from '../tables/request-dedup.js';
import { AnswerReader } from './answer-reader.js';
import type { CommandObserver } from './applied-command.js';
import { execute } from './handlers.js';
import { digestOf } from './request-digest.js';

/** A batch ends once its responses reach this size, so that they can be sent. */
const ANSWERS_BYTES = 4 * 1024 * 1024;

interface Step {
  readonly result: CommandResult | null;
  readonly record: RequestRecord | null;
  readonly executed?: CommandResult;
  readonly command?: Command;
}

const NO_COMMAND: Step = { result: null, record: null };

/** Applies the entries in order, at least one, until their answers or the unflushed changes are too large. */
export async function applyBatch(
  state: StoreState,
  entries: readonly Entry[],
  pending: () => Pending,
  isAwaited: (entry: Entry) => boolean,
  observer?: CommandObserver,
): Promise<readonly AppliedEntry[]> {
  const applied: AppliedEntry[] = [];
  let answers_bytes = 0;
  let prefetched = 0;
  for (const entry of entries) {
    const { fetch_count } = state;
    const answer = new AnswerReader(state, isAwaited(entry));
    const turn = state.pace(RECORD_WORK + (entry.kind === 'command' ? workOfBytes(entry.data.length) : 0));
    if (turn !== undefined) await turn;
    let step =
      entry.kind === 'command' ? applyCommand(state, entry.index, decodeCommand(entry.data), answer) : NO_COMMAND;
    if (step instanceof Promise) step = await step;
    // [safety] `pending` is read only now: a flush may have replaced it meanwhile.
    applied.push(commit(state, entry, step, answer.tally, pending(), observer));
    answers_bytes += answer.read_bytes;
    if (answer.read_bytes > 0) await state.pace(workOfBytes(answer.read_bytes));
    if (answers_bytes >= ANSWERS_BYTES || pending().bytes > limits.unflushed_bytes_max) break;
    if (state.fetch_count > fetch_count && applied.length >= prefetched)
      prefetched = await prefetch(state, entries, applied.length);
  }
  return applied;
}

/** [safety] The entry becomes visible to reads and joins the next flush in one step. */
function commit(
  state: StoreState,
  entry: Entry,
  step: Step,
  { examined_bytes }: Tally,
  pending: Pending,
  observer?: CommandObserver,
): AppliedEntry {
  const { result, record, executed, command } = step;
  const { changes, events } = state.overlay.commit();
  state.sizes.applied(changes);
  const leases = state.leases.changes;
  if (record !== null) state.requests.add(record);
  for (const table of state.tables) table.commit(entry.index);
  // The first change counts without its overhead, so a single put counts no more than its log entry.
  let bytes = -limits.key_memory_bytes;
  for (const change of changes) {
    pending.changes.push(change);
    bytes += limits.key_memory_bytes + pairBytes(change.kv);
  }
  if (entry.kind === 'configuration') {
    pending.configuration = { index: entry.index, configuration: entry.configuration };
    state.applied_configuration = entry.configuration;
  }
  // A short command may change many keys, or keep a large value.
  if (entry.kind === 'command') pending.bytes += Math.max(entry.data.length, bytes);
  if (record?.result instanceof Uint8Array) pending.bytes += record.result.length;
  const { index, term } = entry;
  const { revision, compact_revision } = state.overlay;
  state.applied = { index, revision, compact_revision };
  pending.index = index;
  pending.term = term;
  pending.revision = revision;
  pending.compact_revision = compact_revision;
  if (command && executed?.type !== 'error') observer?.({ entry, command, revision, changes });
  return { index, term, revision: revision as Revision, events, result, executed, leases, examined_bytes };
}

export function recordedResult(
  state: StoreState,
  { request, operation, principal }: Command,
): Eventually<CommandResult> | null {
  if (request === null) return null;
  const revision = state.overlay.revision as Revision;
  return state.requests.lookup(state.engine, request, digestOf(operation, principal), state.applied.index, revision);
}

/** [safety] Checks for a duplicate request before anything reads the state. */
function applyCommand(state: StoreState, index: number, command: Command, answer: AnswerReader): Eventually<Step> {
  const { engine, overlay, requests, pace } = state;
  const { request, operation } = command;
  const digest = request === null ? 0 : digestOf(operation, command.principal);
  const known = request === null ? null : requests.lookup(engine, request, digest, index, overlay.revision as Revision);
  if (known !== null) return after(known, (result) => ({ result, record: null }));
  return after(execute({ state, pace, share: UNCOUNTED, tally: answer.tally, answer }, command), (executed): Step => {
    const result = answer.isGivenUp ? truncated(executed) : executed;
    // These errors are not recorded, because the client logs in and retries with the same request id.
    const needsLogin = result.type === 'error' && (result.error === 'InvalidAuthToken' || result.error === 'UserEmpty');
    // A negative number, which only earlier versions logged, cannot be recorded.
    if (request === null || request.number < 0 || needsLogin) return { result, executed, command, record: null };
    const client = clientName(request.client);
    const gist = unrecordedGist(result);
    const record = { index, client, number: request.number, digest, result: recordResult(result), gist };
    return { result, executed, command, record };
  });
}

/** Limits on how far one prefetch looks ahead. */
const KEYS_MAX = 500;
const ENTRY_BYTES_MAX = 256 * 1024;

/**
 * Fills the value cache for commands that are about to be applied, so they do not each wait for the engine.
 * Prefetches for the entries from position `first` on. Returns the position of the first entry not covered.
 */
async function prefetch(state: StoreState, entries: readonly Entry[], first: number): Promise<number> {
  const absent: Located[] = [];
  let next = first;
  let bytes = 0;
  for (; next < entries.length && absent.length < KEYS_MAX; next++) {
    const entry = entries[next] as Entry;
    if (entry.kind !== 'command') continue;
    bytes += entry.data.length;
    if (bytes > ENTRY_BYTES_MAX) break;
    for (const key of keysRead(decodeCommand(entry.data).operation).slice(0, KEYS_MAX)) {
      const located = locateOne(state, toLatin1(key), Infinity);
      if (located !== undefined && cachedRecord(state, located) === undefined) absent.push(located);
    }
  }
  const reading = { state, pace: state.pace, share: UNCOUNTED, tally: newTally() };
  await visitRecords(reading, absent, true, (kv, n) => state.cache.set((absent[n] as Located).key, kv));
  return next;
}

/** The single keys whose records the command may read. */
function keysRead(operation: CommandBody): readonly Uint8Array[] {
  const keys: Uint8Array[] = [];
  const add = (each: TxnOperation): void => {
    if ('range' in each) keys.push(each.range.key);
    else if ('delete' in each && each.delete.prev_kv) keys.push(each.delete.key);
    else if ('put' in each && (each.put.prev_kv || each.put.ignore_value || each.put.ignore_lease))
      keys.push(each.put.key);
  };
  if (!isKeyOperation(operation)) return keys;
  add(operation);
  if (!('txn' in operation)) return keys;
  for (const { target, key } of operation.txn.compare) if (target === 'value') keys.push(key);
  forEachOperation(operation.txn, add);
  return keys;
}
