/** Writes the steps of an undo, in transactions that compare the revision of each key. */
import { compare, op } from '../../../../client/txn.js';
import { isError } from '../../../../common/api/errors.js';
import { grouped, keysText } from './undo-pace.js';
import { type Scope, sizeOf, type Step } from './undo-plan.js';

export class UndoWriter {
  /** One for each transaction that has succeeded. */
  readonly revisions: number[] = [];
  written = 0;
  // Both shrink if the members have lower limits.
  #keys_max = 128;
  #bytes_max = 512 << 10;

  constructor(
    private readonly scope: Scope,
    private readonly signal: AbortSignal,
  ) {}

  /** A step that cannot be written gets the action `conflict` or `lease_ended`. */
  async write(steps: readonly Step[]): Promise<void> {
    // Deletions come first, because they free capacity under a limit on keys.
    const writes = ['delete', 'change', 'put_back'].flatMap((action) => steps.filter((step) => step.action === action));
    let [batch, bytes]: [Step[], number] = [[], 0];
    for (const step of writes) {
      if (batch.length >= this.#keys_max || bytes + sizeOf(step) > this.#bytes_max) {
        await this.#commit(batch);
        this.scope.pace.report(`wrote ${grouped(this.written)} of ${keysText(writes.length)}`);
        [batch, bytes] = [[], 0];
      }
      batch.push(step);
      bytes += sizeOf(step);
    }
    await this.#commit(batch);
  }

  /** A refused batch is halved until it fits, or until the key that is at fault stands alone. */
  async #commit(batch: readonly Step[]): Promise<void> {
    const [first] = batch;
    if (first === undefined) return;
    const half = Math.ceil(batch.length / 2);
    let obstacle: Step['action'] = 'conflict';
    try {
      if (await this.scope.pace.send(() => this.#transact(batch), this.signal)) return;
    } catch (error) {
      if (isError(error, 'LeaseNotFound')) obstacle = 'lease_ended';
      else if (batch.length === 1) throw error;
      else if (isError(error, 'TooManyOps')) this.#keys_max = half;
      else if (isError(error, 'RequestTooLarge'))
        this.#bytes_max = batch.reduce((sum, step) => sum + sizeOf(step), 0) / 2;
      else throw error;
    }
    if (batch.length === 1) first.action = obstacle;
    else for (const part of [batch.slice(0, half), batch.slice(half)]) await this.#commit(part);
  }

  async #transact(batch: readonly Step[]): Promise<boolean> {
    const { header, succeeded } = await this.scope.client.kv
      .txn()
      .if(...batch.map(({ key, seen }) => compare.modRevision(key).equals(seen)))
      .then(
        ...batch.map(({ action, key, value, lease }) =>
          action === 'delete' ? op.delete(key) : op.put(key, value, { lease }),
        ),
      )
      .commit();
    if (succeeded) {
      this.revisions.push(header.revision);
      this.written += batch.length;
    }
    return succeeded;
  }
}
