/** A key's history, diff and undo, from the client through the wire to a real store. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { WRITE_OVERHEAD_BYTES } from '../../../client/history/undo-capacity.js';
import { planUndo, undo } from '../../../client/history/undo.js';
import { PUT_RECORD_BYTES } from '../../../store/state/prefix-sizes.js';
import type { Client, KeyValue, Kv } from '../../../client/index.js';
import { toText } from '../../../common/base/bytes.js';
import { openStoreNode } from '../../conformance/store-node.js';
import { chanceFrom } from '../../common/codec-values.js';
import { bySize } from '../../size.js';

async function open(t: TestContext): Promise<Client> {
  const { client, stop } = await openStoreNode();
  t.after(stop);
  return client;
}

type Change = readonly [revision: number, value: string | null];

/** Lists of changes, oldest first, from which a compaction removes at once. */
class Model {
  revision = 1;
  compacted = 0;
  readonly changes: Record<'a' | 'ab', Change[]> = { a: [], ab: [] };

  write(key: 'a' | 'ab', value: string | null): void {
    if (value !== null || this.at(key, this.revision) !== null) this.changes[key].push([++this.revision, value]);
  }

  /** Undefined if that cannot be known. */
  at(key: 'a' | 'ab', revision: number): string | null | undefined {
    const change = this.changes[key].findLast(([at]) => at <= revision);
    if (revision > this.revision || (change === undefined && revision < this.compacted)) return undefined;
    return change?.[1] ?? null;
  }

  compact(revision: number): void {
    this.compacted = revision;
    for (const key of ['a', 'ab'] as const) {
      this.changes[key] = this.changes[key].filter(
        ([at, value], n, all) => at >= revision || (value !== null && (all[n + 1]?.[0] ?? Infinity) > revision),
      );
    }
  }

  refusalOfUndo(key: 'a' | 'ab', to: number, seen: number): string | undefined {
    const newest = this.changes[key].at(-1);
    if (this.at(key, to) === undefined || seen > this.revision) return 'OutOfRange';
    if (newest === undefined) return seen < this.compacted ? 'OutOfRange' : undefined;
    return newest[0] > seen ? 'Aborted' : undefined;
  }
}

const valueOf = (kv: KeyValue | null): string | null => (kv?.version ? (toText(kv.value) as string) : null);

async function allPages(kv: Kv, key: string, limit: number, compacted: number, revision = 0): Promise<Change[]> {
  const { events, more, nextRevision, compactRevision } = await kv.history(key, { limit, revision });
  assert.equal(compactRevision, compacted);
  assert.ok(more ? events.length === limit : events.length <= limit && (revision === 0 || events.length > 0));
  for (const event of events) assert.equal(toText(event.kv.key), key);
  const older = more ? await allPages(kv, key, limit, compacted, nextRevision) : [];
  return [...events.map((event): Change => [event.kv.modRevision, valueOf(event.kv)]), ...older];
}

for (const seed of bySize([1], [1, 2, 3, 4])) {
  test(`history, diff and undo agree with a model, seed ${seed}`, async (t) => {
    const client = await open(t);
    const { kv } = seed % 2 === 0 ? client : client.namespace('app/');
    const { below, pick, coin } = chanceFrom(seed);
    const model = new Model();
    const near = (span: number): number => Math.max(1, model.revision + 1 - below(span));
    for (let step = 0; step < 150; step++) {
      const key = pick(['a', 'ab'] as const);
      const action = pick(['write', 'write', 'write', 'undo', 'undo', 'diff', 'compact'] as const);
      const [far, recent] = [near(12), near(5)];
      if (action === 'write') {
        const value = pick([null, '', `v${step}`]);
        await (value === null ? kv.delete(key) : kv.put(key, value));
        model.write(key, value);
      } else if (action === 'undo') {
        const code = model.refusalOfUndo(key, far, recent);
        const undoing = kv.undo(key, { to: far, seen: recent });
        if (code === undefined) {
          model.write(key, model.at(key, far) ?? null);
          assert.equal((await undoing).header.revision, model.revision);
        } else await assert.rejects(undoing, { code });
      } else if (action === 'diff') {
        const expected = [model.at(key, far), model.at(key, recent)];
        const values = kv
          .diff(key, { from: far, to: recent })
          .then(({ before, after }) => [before, after].map(valueOf));
        if (expected.includes(undefined)) await assert.rejects(values, { code: 'OutOfRange' });
        else assert.deepEqual(await values, expected);
      } else if (far > model.compacted && far <= model.revision) {
        await kv.compact(far, { physical: coin() });
        model.compact(far);
      }
      assert.deepEqual(await allPages(kv, key, 1 + below(6), model.compacted), model.changes[key].toReversed());
    }
  });
}

test('[safety] undo is refused when somebody writes between its reads and its transaction', async (t) => {
  const { kv, lease } = await open(t);
  const [put, remove] = [() => kv.put('k', 'theirs'), () => kv.delete('k')];
  await kv.put('k', 'old');
  for (const write of [put, remove, put]) {
    const overtaken: Kv = { ...kv, txn: () => (void write(), kv.txn()) };
    await assert.rejects(undo({ kv: overtaken, lease }, 'k', { to: 2 }), { code: 'Aborted', maybe_applied: false });
  }
  assert.equal((await kv.history('k')).events.length, 4);
});

test('[safety] undo of a deleted key is refused if it was created and deleted again since it was seen', async (t) => {
  const { kv } = await open(t);
  await Promise.all([kv.put('k', 'old'), kv.delete('k'), kv.put('k', 'theirs'), kv.delete('k'), kv.put('other', '')]);
  await assert.rejects(kv.undo('k', { to: 2, seen: 3 }), /has changed since revision 3/);
  await kv.compact(6);
  await assert.rejects(kv.undo('k', { to: 6, seen: 3 }), /may have changed between revision 3 and the compaction at 6/);
});

test('undo restores a lease that is alive, and needs a choice for one that has ended', async (t) => {
  const { kv, lease } = await open(t);
  const { id } = await lease.grant(60_000);
  await Promise.all([kv.put('k', 'leased', { lease: id }), kv.put('k', 'plain')]);
  assert.equal((await kv.undo('k', { to: 2 })).lease, id);
  await lease.revoke(id);
  assert.equal((await kv.history('k')).events[0]?.cause, 'lease revoked');
  await assert.rejects(kv.undo('k', { to: 2 }), { code: 'NotFound', message: /had at revision 2 has ended/ });
  await assert.rejects(kv.undo('k', { to: 2, lease: 5n }), /requested lease not found$/);
  for (const chosen of [(await lease.grant(60_000)).id, 0n]) {
    await kv.undo('k', { to: 2, lease: chosen });
    assert.equal((await kv.get('k')).kvs[0]?.lease, chosen);
  }
});

test('undo of a key that was registered again advises its live lease, not lease 0', async (t) => {
  const { kv, lease } = await open(t);
  await kv.put('k', 'old', { lease: (await lease.grant(60_000, { id: 1n })).id });
  await lease.revoke(1n);
  await kv.put('k', 'new', { lease: (await lease.grant(60_000, { id: 0xabn })).id });
  await assert.rejects(kv.undo('k', { to: 2 }), { code: 'NotFound', message: /again with the lease ab .*that lease$/ });
});

test('a program plans the undo of a prefix in a namespace, and writes the plan once', async (t) => {
  const client = await open(t);
  const inside = client.namespace('team/');
  await Promise.all([inside.kv.put('a/1', 'old'), inside.kv.delete('a/1'), inside.kv.put('a/2', 'new')]);
  await client.kv.put('a/3', 'outside');
  const plan = await planUndo(inside, 'a/', { to: 2, prefix: true });
  assert.deepEqual(
    plan.steps.map(({ action }) => action),
    ['put_back', 'delete'],
  );
  assert.equal(await inside.text.get('a/2'), 'new');
  await plan.write();
  assert.deepEqual([plan.revisions, plan.written], [[6], 2]);
  const { kvs } = await client.kv.get('', { prefix: true });
  assert.deepEqual(
    kvs.map(({ key }) => Buffer.from(key).toString()),
    ['a/3', 'team/a/1'],
  );
  await assert.rejects(plan.write(), /already called on this plan/);
  await assert.rejects(planUndo(client, '', { to: 2, prefix: true }), /key is not provided/);
  await assert.rejects(client.kv.undo('a/', { to: 1, prefix: true } as never), /has no option "prefix"/);
});

test("an undo counts a write's bytes as the store does", () => assert.equal(WRITE_OVERHEAD_BYTES, PUT_RECORD_BYTES));

test('wrong arguments are rejected with their value', async (t) => {
  const client = await open(t);
  const { kv } = client;
  await assert.rejects(kv.history(''), /key is not provided/);
  await assert.rejects(client.namespace('app/').kv.history(''), /key is not provided/);
  await assert.rejects(kv.history('k', { limit: -1 }), /limit is -1/);
  await assert.rejects(kv.history('k', { revision: 2 }), /future revision/);
  await assert.rejects(kv.diff('k', { from: 1.5 }), /from is 1.5/);
  await assert.rejects(kv.undo('k', undefined as never), /to is undefined/);
  await assert.rejects(kv.undo('k', { to: 1, seen: 0 }), /seen is 0/);
});
