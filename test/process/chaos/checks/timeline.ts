/** The store at each revision of a round, made from its first snapshot and its changes. */
import type { ModelKv } from '../../../simulation/checks/model.js';
import type { Change, Copy, RoundRecord } from '../record.js';

const DIFFERENCES_SHOWN = 3;
const VALUE_SHOWN = 40;

export class Timeline {
  /** The changes of each key, oldest first. A key of the first snapshot begins with its last put. */
  readonly #byKey = new Map<string, Pick<Change, 'revision' | 'kv'>[]>();

  constructor({ first, changes }: Pick<RoundRecord, 'first' | 'changes'>) {
    for (const kv of first.kvs) this.#byKey.set(kv.key, [{ revision: kv.mod, kv }]);
    for (const change of changes) {
      const earlier = this.#byKey.get(change.key) ?? [];
      earlier.push(change);
      this.#byKey.set(change.key, earlier);
    }
  }

  get(key: string, revision: number): ModelKv | null {
    return this.#byKey.get(key)?.findLast((change) => change.revision <= revision)?.kv ?? null;
  }

  /** Every key below the prefix that existed at some time. */
  keysBelow(prefix: string): string[] {
    return [...this.#byKey.keys()].filter((key) => key.startsWith(prefix));
  }

  /** How `found` differs from the keys below the prefix at that revision. Empty if it does not. */
  differences(found: Copy['kvs'], revision: number, prefix = ''): string {
    const foundByKey = new Map(found.map((kv) => [kv.key, kv]));
    const keys = new Set([...this.keysBelow(prefix), ...foundByKey.keys()]);
    const differing = [...keys].filter((key) => !isSame(foundByKey.get(key), this.get(key, revision)));
    const describe = (key: string) =>
      `${key} is ${kvText(foundByKey.get(key))}, not ${kvText(this.get(key, revision))}`;
    const shown = differing.slice(0, DIFFERENCES_SHOWN).map(describe);
    if (differing.length > shown.length) shown.push(`${differing.length - shown.length} more keys differ`);
    return shown.join('; ');
  }
}

/** Compares the fields that `found` has. */
function isSame(found: Copy['kvs'][number] | undefined, expected: ModelKv | null): boolean {
  if (found === undefined || expected === null) return found === undefined && expected === null;
  return Object.entries(found).every(([field, value]) => expected[field as keyof ModelKv] === value);
}

export function kvText(kv: Copy['kvs'][number] | null | undefined): string {
  if (kv === undefined || kv === null) return 'absent';
  const value = JSON.stringify(kv.value.slice(0, VALUE_SHOWN));
  return kv.mod === undefined ? value : `${value} (revision ${kv.mod}, created ${kv.create}, version ${kv.version})`;
}

/** One sentence for each copy that is not the store at its revision. */
export function checkCopies(record: RoundRecord, copies: readonly Copy[]): string[] {
  const timeline = new Timeline(record);
  return copies.flatMap(({ holder, prefix, revision, kvs }) => {
    const differences = timeline.differences(kvs, revision, prefix);
    return differences === '' ? [] : [`${holder} at revision ${revision}: ${differences}`];
  });
}
