/** Reverts a key or a prefix to an earlier revision: first a plan, then guarded writes. */
import {
  badRequest,
  detailedError,
  errorOf,
  errors,
  futureRevision,
  isError,
  QuorateError,
} from '../../common/api/errors.js';
import { prefixEnd } from '../../common/base/bytes.js';
import { counted, grouped } from '../../common/text/amounts.js';
import { logRejection } from '../arguments/callbacks.js';
import { checkClient } from '../arguments/kinds.js';
import { CALL_OPTIONS, SIGNAL_OPTION } from '../arguments/option-names.js';
import { checkOptions, type OptionKinds, optionsOf } from '../arguments/options.js';
import { canceledError } from '../connection/wait.js';
import { toBytes } from '../convert/requests.js';
import { withJson } from '../convert/to-json.js';
import type { UndoOptions, UndoPlan, UndoPlanOptions, UndoResponse } from '../history-types.js';
import { compare, op } from '../txn.js';
import type { Bytes, CallOptions, Client, GetOptions, ResponseHeader } from '../types.js';
import { atLeast } from '../arguments/numbers.js';
import { toRevision } from './times.js';
import { BatchLimits, halvesOf } from './txn-batches.js';
import { findShortage, noSpaceError } from './undo-capacity.js';
import { callOf, isAlive, isWrite, planSteps, type Undoing, type Step, type UndoClient } from './undo-plan.js';

const OPTIONS: OptionKinds<UndoOptions & CallOptions> = {
  to: 'any',
  seen: 'number',
  lease: 'bigint',
  includeLeased: 'boolean',
  ...CALL_OPTIONS,
};
const PLAN_OPTIONS: OptionKinds<UndoPlanOptions & CallOptions> = {
  ...OPTIONS,
  prefix: 'boolean',
  onProgress: 'function',
  readCompacted: 'function',
};

/** Compares a key or a prefix with an earlier revision. Nothing is written until you call `write` on the plan. */
export async function planUndo(
  client: Pick<Client, 'kv' | 'lease' | 'cluster' | 'maintenance'>,
  key: Bytes,
  options: UndoPlanOptions & CallOptions,
): Promise<UndoPlan> {
  checkClient('planUndo', client);
  checkOptions('planUndo', options, PLAN_OPTIONS);
  const { undoing, to, header, steps } = await plan(client, key, options);
  // A single key needs no such check: its one write cannot stop halfway.
  const isPrefix = undoing.rangeEnd !== undefined;
  const lack = isPrefix ? await findShortage(client, () => steps.filter(isWrite), undoing.options) : undefined;
  const shortage = lack === undefined ? undefined : noSpaceError(`nothing was written: the undo ${lack}`);
  const writer = new UndoWriter(undoing);
  let writing: Promise<void> | undefined;
  return {
    to,
    seen: header.revision,
    steps,
    shortage,
    get revisions() {
      return writer.headers.map(({ revision }) => revision);
    },
    get written() {
      return writer.written;
    },
    async write(given) {
      const { signal } = optionsOf('write', given, SIGNAL_OPTION);
      if (shortage !== undefined) throw shortage;
      if (writing !== undefined)
        throw badRequest('client: write() was already called on this plan; call planUndo again');
      writing = writer.write(steps, signal);
      await writing;
    },
  };
}

/** `kv.undo`, for a single key. Throws where a plan would skip the key. */
export async function undo(client: UndoClient, key: Bytes, options: UndoOptions & CallOptions): Promise<UndoResponse> {
  checkOptions('kv.undo', options, OPTIONS);
  const { undoing, to, header, steps } = await plan(client, key, options);
  const [step] = steps;
  if (step === undefined) return withJson({ header, action: 'none', lease: 0n });
  if (step.action === 'lock') throw lockError('includeLeased');
  const writer = new UndoWriter(undoing);
  await writer.write(steps);
  const [written] = writer.headers;
  if (written !== undefined) {
    const isDeleted = step.action === 'delete';
    return withJson({ header: written, action: isDeleted ? 'delete' : 'put', lease: isDeleted ? 0n : step.lease });
  }
  if (step.action === 'conflict') throw changedError(options.seen ?? header.revision);
  if (options.lease !== undefined) throw errorOf('LeaseNotFound');
  // Without its lease, a lock or a registration would come back for ever.
  const advice =
    step.action === 'registered_again'
      ? `${REGISTERED_AGAIN} ${step.lease.toString(16)} (hexadecimal), so give that lease`
      : 'give another lease, or lease 0 for none';
  throw detailedError('LeaseNotFound', `the lease that the key had at revision ${to} has ended; ${advice}`);
}

/** Checks the arguments, and lists the steps. `header` has the store's revision before the comparison. */
async function plan(client: UndoClient, given: Bytes, planOptions: UndoPlanOptions & CallOptions) {
  const { to: target, seen, lease, includeLeased, prefix, onProgress, readCompacted } = { ...planOptions };
  const { timeoutMs, signal, member } = { ...planOptions };
  const options = { timeoutMs, signal, member };
  const key = toBytes('the key', given);
  if (key.length === 0) throw errorOf('EmptyKey');
  const to = atLeast(1, 'to', await toRevision(client.kv, target, options));
  if (seen !== undefined) atLeast(1, 'seen', seen);
  const rangeEnd = prefix === true ? prefixEnd(key) : undefined;
  const report = (progress: string): void => logRejection('the onProgress of planUndo', onProgress?.(progress));
  const undoing: Undoing = { client, key, rangeEnd, options, report };

  const { header } = await client.kv.get(key, { ...callOf(undoing), countOnly: true });
  if (to > header.revision) throw futureRevision(to, header.revision);
  if (seen !== undefined && seen > header.revision) throw futureRevision(seen, header.revision);
  if (lease !== undefined && !(await isAlive(undoing, lease))) throw errorOf('LeaseNotFound');
  const steps = await planSteps(undoing, to, { lease, includeLeased, readCompacted });
  // [safety] The check follows the plan, so that it sees every change that the plan has read.
  const checkUnchanged = prefix === true ? checkPrefixUnchanged : checkKeyUnchanged;
  if (seen !== undefined) await checkUnchanged(undoing, seen);
  return { undoing, to, header, steps };
}

/**
 * A transaction cannot compare the revision of a deletion, so for an absent key the history is checked. A key that is
 * both created and deleted between this check and the transaction goes unnoticed; no value is overwritten then.
 */
async function checkKeyUnchanged({ client: { kv }, key, options }: Undoing, seen: number): Promise<void> {
  let [newest] = (await kv.get(key, { ...options, keysOnly: true })).kvs;
  if (newest === undefined) {
    const { events, compactRevision } = await kv.history(key, { ...options, limit: 1 });
    newest = events[0]?.kv;
    if (newest === undefined && seen < compactRevision) {
      const detail = `the key may have changed between revision ${seen} and the compaction at ${compactRevision}`;
      throw detailedError('Compacted', detail);
    }
  }
  if (newest !== undefined && newest.modRevision > seen) throw changedError(seen);
}

/** Detects a put by a key's mod revision, and a deletion by the number of keys. */
async function checkPrefixUnchanged(undoing: Undoing, seen: number): Promise<void> {
  const { client, key, rangeEnd } = undoing;
  const get = (more: GetOptions) => client.kv.get(key, { ...callOf(undoing), rangeEnd, ...more });
  const { kvs, count } = await get({ minModRevision: seen + 1, keysOnly: true, limit: 1 });
  if (kvs.length === 0) {
    const earlier = await get({ revision: seen, countOnly: true });
    if (earlier.count === count) return;
  }
  throw new QuorateError('Aborted', `${PREFIX_CHANGED} ${seen}; nothing was written`);
}

const CHANGED = 'quorate: the key has changed since revision';
export const PREFIX_CHANGED = 'quorate: a key has changed since revision';
export const REGISTERED_AGAIN = 'the key was registered again with the lease';

const LOCK_KEY =
  'quorate: the key belongs to a lock, an election or a task claim, so an undo could give it two holders';

/** `option` lifts the refusal. */
export const lockError = (option: string): QuorateError =>
  new QuorateError('FailedPrecondition', `${LOCK_KEY}; nothing was written; to undo it anyway, use ${option}`);

export const isLockError = (error: unknown): boolean =>
  error instanceof QuorateError && error.message.startsWith(LOCK_KEY);

const changedError = (seen: number): QuorateError =>
  new QuorateError('Aborted', `${CHANGED} ${seen}; nothing was written, read its history again`);

/**
 * Whether `kv.undo` failed because the key has changed. The code is not enough: an expired request is `Aborted` too.
 */
export const isChangedError = (error: unknown): boolean =>
  error instanceof QuorateError && error.message.startsWith(CHANGED);

/** The most keys and bytes of one transaction, until a member's rejection lowers them. */
const BATCH_KEYS = 128;
const BATCH_BYTES = 512 * 1024;

/** Writes the steps of an undo, in transactions that compare the revision of each key. */
class UndoWriter {
  /** One for each transaction that has succeeded. */
  readonly headers: ResponseHeader[] = [];
  /** The number of keys written so far. */
  written = 0;
  readonly #limits = new BatchLimits(BATCH_KEYS, BATCH_BYTES);

  constructor(private readonly undoing: Undoing) {}

  /** A step that cannot be written gets the action `conflict` or `lease_ended`. `signal` stops between transactions. */
  async write(steps: readonly Step[], signal = this.undoing.options.signal): Promise<void> {
    // Deletions come first, because they free capacity under a limit on keys.
    const writes = ['delete', 'change', 'put_back'].flatMap((action) => steps.filter((step) => step.action === action));
    for (const batch of this.#limits.batchesOf(writes)) {
      if (this.written > 0) this.undoing.report(`wrote ${grouped(this.written)} of ${counted(writes.length, 'key')}`);
      await this.#commit(batch, signal);
    }
  }

  /** A rejected batch is halved until it fits, or until it has only the key that is at fault. */
  async #commit(batch: readonly Step[], signal: AbortSignal | undefined): Promise<void> {
    const [first] = batch;
    if (first === undefined) return;
    if (signal?.aborted) throw canceledError(signal.reason);
    // The action that a single step gets if it fails.
    let obstacle: Step['action'] = 'conflict';
    try {
      const succeeded = await this.#transact(batch, callOf(this.undoing, signal));
      if (succeeded) return;
    } catch (error) {
      if (isError(error, 'LeaseNotFound')) obstacle = 'lease_ended';
      else this.#shrinkOrThrow(batch, error);
    }
    if (batch.length === 1) {
      first.action = obstacle;
      return;
    }
    for (const half of halvesOf(batch)) await this.#commit(half, signal);
  }

  /** Throws, unless the halves of the rejected batch may pass. */
  #shrinkOrThrow(batch: readonly Step[], error: unknown): void {
    if (isNoSpace(error)) {
      // A deletion frees capacity only for later transactions, so the halves may fit.
      if (batch.length > 1 && batch[0]?.action === 'delete') return;
      throw noSpaceError(causeOf(error));
    }
    if (batch.length === 1 || !this.#limits.shrink(batch, error)) throw error;
  }

  async #transact(batch: readonly Step[], options: CallOptions): Promise<boolean> {
    const { client } = this.undoing;
    const unchanged = batch.map(({ key, seen }) => compare.modRevision(key).equals(seen));
    const { header, succeeded } = await client.kv
      .txn()
      .if(...unchanged)
      .then(...batch.map(operationOf))
      .commit(options);
    if (succeeded) {
      this.headers.push(header);
      this.written += batch.length;
    }
    return succeeded;
  }
}

const operationOf = ({ action, key, value, lease }: Step) =>
  action === 'delete' ? op.delete(key) : op.put(key, value, { lease });

const isNoSpace = (error: unknown): error is QuorateError =>
  error instanceof QuorateError && error.message.startsWith(errors.NoSpace.message);

/** A member's error names the rule between two semicolons. Its advice after them, to compact, is wrong for an undo. */
const causeOf = ({ message }: QuorateError): string =>
  /; (.*); /s.exec(message)?.[1] ?? 'the store has reached --quota-backend-bytes';
