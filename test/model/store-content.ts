/** All that a store holds, for a comparison with a store that was rebuilt from it. */
import type { KeyValue } from '../../common/api/store-types.js';
import type { KeyRange, RevisionEvents } from '../../common/api/watch-types.js';
import { MemoryEngineFactory } from '../../store/engine/memory-engine.js';
import type { Acceptance, Engine } from '../../store/engine/ports.js';
import type { MvccStore } from '../../store/mvcc.js';
import type { KvStore } from '../../store/ports.js';
import { toLatin1 } from '../../store/rows/bytes.js';
import { ALL, plain, rangeRequest } from '../store/kv-steps.js';

/** About two rows. */
const PAGE_BYTES = 60;

/** Engines in memory that give their rows in small pages, and that a test can read while a store has them open. */
export class PagedEngines extends MemoryEngineFactory {
  readonly opened = new Map<string, Engine>();

  override open(directory: string, accept?: Acceptance): Promise<Engine> {
    return super.open(directory, async (engine, findings) => {
      const iterate = engine.iterate.bind(engine);
      engine.iterate = (from, to) => iterate(from, to, PAGE_BYTES);
      this.opened.set(directory, engine);
      await accept?.(engine, findings);
    });
  }
}

/** `kind` is the first character of the key (store/rows/keys.ts). */
export interface Row {
  readonly kind: string;
  readonly key: string;
  readonly value: string;
}

/**
 * These rows depend on when a store has flushed and swept: the journal, the index pages, the single rows, the request
 * records and the revisions. Reads and hashes show what they mean. Any other kind of row is compared byte for byte, so
 * a new table is compared until a test says that a copy lacks it.
 */
const LAYOUT = 'jkmqr';

export const withoutRows = (rows: readonly Row[], kinds: string): readonly Row[] =>
  rows.filter(({ kind }) => !kinds.includes(kind));

async function rowsOf(engine: Engine): Promise<readonly Row[]> {
  const rows: Row[] = [];
  for await (const page of engine.iterate(ALL, Uint8Array.of(0xff))) {
    for (const [key, value] of page) {
      const kind = toLatin1(key.subarray(0, 1));
      if (!LAYOUT.includes(kind)) rows.push({ kind, key: toLatin1(key), value: toLatin1(value) });
    }
  }
  return rows;
}

const pairOf = (kv: KeyValue) => ({ ...kv, key: toLatin1(kv.key), value: toLatin1(kv.value) });

const byName = <Named extends { readonly name: string }>(all: ReadonlyMap<string, Named>): Named[] =>
  [...all.values()].sort((a, b) => (a.name < b.name ? -1 : 1));

export type Content = Awaited<ReturnType<typeof contentOf>>;

/** The rows of a flushed store's tables, and what it has loaded from them. */
export async function contentOf(store: MvccStore, engines: PagedEngines) {
  const { revision, compact_revision } = store.status;
  const { kvs } = await store.range(rangeRequest(ALL, { range_end: ALL }));
  const leases = [];
  for (const lease of [...store.leases.all()].sort((a, b) => (a.id < b.id ? -1 : 1))) {
    const keys = await store.leaseKeys(lease.id);
    leases.push({ ...lease, keys: keys.map((key) => toLatin1(key)) });
  }
  const { enabled, users, roles, notes } = store.auth;
  return {
    revision: Number(revision),
    compact_revision,
    pairs: kvs.map(pairOf),
    leases,
    auth: { enabled, revision: store.auth.revision, users: byName(users), roles: byName(roles).map(plain) },
    notes: { disabled: notes.disabled, grantors: leases.map(({ id }) => notes.grantorOf(id)) },
    timeline: store.timelineOf(0),
    rows: await rowsOf(engines.opened.get(store.directory) as Engine),
  };
}

/** One call may give only the first revisions. */
export async function wholeHistory(store: KvStore, first: number, range: KeyRange): Promise<readonly RevisionEvents[]> {
  const request = { ranges: [range], prev_kv: true, bytes_max: Infinity, revisions_max: Infinity };
  const all: RevisionEvents[] = [];
  for (let from = first; from <= store.status.revision;) {
    const { revisions, upTo } = await store.history({ ...request, from });
    all.push(...revisions);
    from = upTo + 1;
  }
  return all;
}
