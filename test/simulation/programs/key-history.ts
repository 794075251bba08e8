/** Every change of every key, as the first member applied it. What programs were told is judged against this. */
import type { DeleteCause } from '../../../common/api/store-types.js';
import { toText } from '../../../common/base/bytes.js';
import type { AppliedEntry, KvStore } from '../../../store/ports.js';
import { replace } from '../../model/replace.js';

export interface Stored {
  readonly key: string;
  readonly value: string;
  readonly create: number;
  readonly mod: number;
  readonly lease: bigint;
}

export interface Change {
  readonly key: string;
  readonly revision: number;
  readonly at_ms: number;
  readonly before: Stored | undefined;
  /** Undefined for a deletion. */
  readonly after: Stored | undefined;
  readonly cause: DeleteCause;
}

export const textOf = (bytes: Uint8Array | undefined): string => (bytes === undefined ? '' : (toText(bytes) ?? ''));

export class KeyHistory {
  readonly #now_ms: () => number;
  readonly #changes: Change[] = [];
  /** The keys at each revision. A new store is at revision 1. */
  readonly #states: ReadonlyMap<string, Stored>[] = [new Map(), new Map()];
  readonly #listeners: ((change: Change) => void)[] = [];

  constructor(now_ms: () => number) {
    this.#now_ms = now_ms;
  }

  get revision(): number {
    return this.#states.length - 1;
  }

  get(key: string, revision = this.revision): Stored | undefined {
    return this.#states[revision]?.get(key);
  }

  /** The keys that begin with `prefix`, in the order of their names. */
  below(prefix: string, revision = this.revision): Stored[] {
    const found = [...(this.#states[revision]?.values() ?? [])].filter(({ key }) => key.startsWith(prefix));
    return found.sort((a, b) => (a.key < b.key ? -1 : 1));
  }

  changesBelow(prefix: string): Change[] {
    return this.#changes.filter(({ key }) => key.startsWith(prefix));
  }

  /** The first revision from `from` on at which `holds`. */
  firstRevision(from: number, holds: (revision: number) => boolean): number | undefined {
    for (let revision = from; revision <= this.revision; revision++) if (holds(revision)) return revision;
    return undefined;
  }

  /** After a restore: the next revision has the keys of this one. They still name their leases by the old ids. */
  goBackTo(revision: number): void {
    this.#states.push(new Map(this.#states[revision]));
  }

  /** Calls `listener` for each change below `prefix`, when its whole revision is recorded. */
  onChange(prefix: string, listener: (change: Change) => void): void {
    this.#listeners.push((change) => {
      if (change.key.startsWith(prefix)) listener(change);
    });
  }

  /** The store of a member, watched. `fail` gets what a listener throws. */
  watch(kv: KvStore, fail: (error: unknown) => void): KvStore {
    const apply: KvStore['apply'] = async (...given) => {
      const applied = await kv.apply(...given);
      try {
        for (const entry of applied) if (entry.revision > this.revision) this.#record(entry);
      } catch (error) {
        fail(error);
      }
      return applied;
    };
    return replace(kv, { apply });
  }

  #record({ revision, events }: AppliedEntry): void {
    const state = new Map(this.#states.at(-1));
    const changes = events.map(({ type, kv, cause }): Change => {
      const key = textOf(kv.key);
      const before = state.get(key);
      const stored = { key, value: textOf(kv.value), create: kv.create_revision, mod: revision, lease: kv.lease };
      const after = type === 'put' ? stored : undefined;
      if (after === undefined) state.delete(key);
      else state.set(key, after);
      return { key, revision, at_ms: this.#now_ms(), before, after, cause };
    });
    this.#states.push(state);
    this.#changes.push(...changes);
    for (const change of changes) for (const listener of this.#listeners) listener(change);
  }
}
