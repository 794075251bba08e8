/** Writes the steps of an undo, in transactions that compare the revision of each key. */
import { errors, isError, QuorateError } from '../../common/api/errors.js';
import { counted, grouped } from '../../common/text/amounts.js';
import { canceledError } from '../connection/wait.js';
import { compare, op } from '../txn.js';
import { BatchLimits, halvesOf } from './txn-batches.js';
import type { ResponseHeader } from '../types.js';
import { noSpaceError } from './undo-capacity.js';
import { paced, type Scope, type Step } from './undo-plan.js';

/** The most keys and bytes of one transaction, until a member's rejection lowers them. */
const BATCH_KEYS = 128;
const BATCH_BYTES = 512 * 1024;

export class UndoWriter {
  /** One for each transaction that has succeeded. */
  readonly headers: ResponseHeader[] = [];
  /** The number of keys written so far. */
  written = 0;
  readonly #limits = new BatchLimits(BATCH_KEYS, BATCH_BYTES);

  constructor(private readonly scope: Scope) {}

  /** A step that cannot be written gets the action `conflict` or `lease_ended`. `signal` stops between transactions. */
  async write(steps: readonly Step[], signal = this.scope.options.signal): Promise<void> {
    // Deletions come first, because they free capacity under a limit on keys.
    const writes = ['delete', 'change', 'put_back'].flatMap((action) => steps.filter((step) => step.action === action));
    for (const batch of this.#limits.batchesOf(writes)) {
      if (this.written > 0) this.scope.report(`wrote ${grouped(this.written)} of ${counted(writes.length, 'key')}`);
      await this.#commit(batch, signal);
    }
  }

  /** A rejected batch is halved until it fits, or until the key that is at fault stands alone. */
  async #commit(batch: readonly Step[], signal: AbortSignal | undefined): Promise<void> {
    const [first] = batch;
    if (first === undefined) return;
    if (signal?.aborted) throw canceledError(signal.reason);
    // The action that a single step gets if it fails.
    let obstacle: Step['action'] = 'conflict';
    try {
      const succeeded = await paced(this.scope, () => this.#transact(batch), signal);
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

  async #transact(batch: readonly Step[]): Promise<boolean> {
    const { client, options } = this.scope;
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
