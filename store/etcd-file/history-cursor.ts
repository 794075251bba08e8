/**
 * Steps through the changes in etcd's bucket `key`, in revision order.
 *
 * A *bucket* is a table of etcd's database, and the *leaves* of its tree hold the entries. An entry's key is its
 * revision, `main`, and its number within that revision, `sub`. A *tombstone* records a deletion.
 */
import type { KeyValue } from '../../common/api/store-types.js';
import { takeUint64 } from '../../common/base/bytes.js';
import type { Refuse } from '../bolt/format.js';
import type { TreePage } from '../bolt/tree-page.js';
import { isRevisionKey, REVISION_KEY_BYTES, SUB_AT } from './layout.js';
import { bytesOf, decode, idOf, numberOf } from './messages.js';

/** The fields describe the current change. Each record is checked by itself, not against the others. */
export class HistoryCursor {
  main = 0;
  sub = 0;
  tombstone = false;
  /** Set by `next`. A deletion has version 0. */
  kv!: KeyValue;
  /** How many empty entries were skipped. `etcdutl snapshot restore --bump-revision` writes one. */
  placeholders = 0;

  readonly #leaves: Iterator<TreePage, unknown>;
  #bytes: Buffer = Buffer.alloc(0);
  #bounds: readonly number[] = [0];
  #at = 0;

  constructor(
    leaves: Iterable<TreePage>,
    private readonly refuse: Refuse,
  ) {
    this.#leaves = leaves[Symbol.iterator]();
  }

  /** Moves to the next change. False at the end, where `main` is the last entry's revision. Throws BadFileError. */
  next(): boolean {
    while (this.#findEntry()) {
      const key = this.#bounds[this.#at] as number;
      const value = this.#bounds[this.#at + 1] as number;
      const end = this.#bounds[this.#at + 2] as number;
      this.#at += 2;
      this.#readKey(key, value);
      if (end > value || this.tombstone) {
        this.kv = this.#readRecord(this.#bytes.subarray(value, end));
        return true;
      }
      this.placeholders++;
    }
    return false;
  }

  #findEntry(): boolean {
    while (this.#at === this.#bounds.length - 1) {
      const leaf = this.#leaves.next();
      if (leaf.done === true) return false;
      this.#bytes = leaf.value.bytes;
      this.#bounds = leaf.value.bounds;
      this.#at = 0;
    }
    return true;
  }

  #readKey(start: number, end: number): void {
    const bytes = this.#bytes;
    if (!isRevisionKey(bytes, start, end)) {
      const shown = bytes.toString('hex', start, Math.min(end, start + 2 * REVISION_KEY_BYTES));
      this.refuse(`is damaged: ${shown} in bucket "key" is not the key of a revision below 2^53`);
    }
    const main = takeUint64(bytes, start);
    const sub = takeUint64(bytes, start + SUB_AT);
    if (main === this.main && sub === this.sub) this.#refuseChange('appears twice');
    this.main = main;
    this.sub = sub;
    this.tombstone = end - start > REVISION_KEY_BYTES;
  }

  #readRecord(record: Buffer): KeyValue {
    const fields = decode('KeyValue', record) ?? this.#refuseChange('is not a KeyValue message');
    const create = numberOf(fields.create);
    const mod = numberOf(fields.mod);
    const version = numberOf(fields.version);
    const lease = idOf(fields.lease);
    if (fields.key.length === 0) this.#refuseChange('has no key');
    if (this.tombstone) {
      const hasMore = create + mod + version + fields.value.length > 0 || lease !== 0n;
      if (hasMore) this.#refuseChange('is a deletion with more than a key');
    } else if (mod !== this.main || create === 0 || create > mod || version === 0 || !Number.isSafeInteger(version)) {
      this.#refuseChange(`cannot have create_revision ${create}, mod_revision ${mod} and version ${version}`);
    }
    const key = bytesOf(fields.key);
    return { key, create_revision: create, mod_revision: this.main, version, value: bytesOf(fields.value), lease };
  }

  #refuseChange(reason: string): never {
    return this.refuse(`is damaged: change ${this.sub} of revision ${this.main} ${reason}`);
  }
}
