/** Leases as the replicated state has them: B-51 … B-53 and B-57, and a TTL given on a put. */
import assert from 'node:assert/strict';
import type { CommandBody } from '../../common/operations/commands.js';
import { fromText } from '../../common/base/bytes.js';
import type { StoreEvent } from '../../common/api/store-types.js';
import { clusterOf, entryOf, plain, put, putRequest, remove, txn } from '../store/kv-steps.js';
import { type KvFixture, isError, type KvTest } from './kv-fixture.js';

const grant = (id: bigint, ttl_ms = 60_000): CommandBody => ({ type: 'lease.grant', id, ttl_ms });
const revoke = (id: bigint, expired = false): CommandBody => ({ type: 'lease.revoke', id, expired });
const note = (id: bigint, remaining_ms: number): CommandBody => ({
  type: 'lease.checkpoint',
  leases: [{ id, remaining_ms }],
});

/** Every lease with its numbers and its keys. */
const leasesOf = ({ store }: Pick<KvFixture, 'store'>): Promise<unknown> =>
  Promise.all(
    [...store.leases.all()]
      .sort((a, b) => (a.id < b.id ? -1 : 1))
      .map(async ({ id, ttl_ms, remaining_ms }) => [
        Number(id),
        ttl_ms,
        remaining_ms,
        plain(await store.leaseKeys(id)),
      ]),
  );

const deletedIn = (events: readonly StoreEvent[]): unknown =>
  events.map(({ type, kv, cause }) => [type, plain(kv.key), kv.mod_revision, cause]);

export function describeLeases(kvTest: KvTest): void {
  kvTest('B-57 a lease is granted once under its id, and takes no revision', async (fixture) => {
    const granted = await fixture.run(grant(7n, 5_000));
    assert.deepEqual(granted, { type: 'lease.grant', body: { revision: 1, id: 7n, ttl_ms: 5_000 } });
    isError(await fixture.run(grant(7n, 9_000)), 'LeaseExist', 1);
    await fixture.run(grant(-(2n ** 63n), 1));
    assert.deepEqual(await leasesOf(fixture), [
      [-(2 ** 63), 1, 0, []],
      [7, 5_000, 0, []],
    ]);
  });

  kvTest('B-51 a key is attached to one lease at most: moved, detached, deleted, kept', async (fixture) => {
    const { run } = fixture;
    const keys = () => Promise.all([1n, 2n].map(async (id) => String(plain(await fixture.store.leaseKeys(id)))));
    await run(grant(1n), grant(2n), put('a', '1', { lease: 1n }), put('b', '1', { lease: 1n }));
    assert.deepEqual(await keys(), ['a,b', '']);
    await run(put('a', '2', { lease: 2n }));
    assert.deepEqual(await keys(), ['b', 'a']);
    await run(put('a', '3', { ignore_lease: true }));
    assert.deepEqual(await keys(), ['b', 'a']);
    assert.equal((await fixture.get('a'))?.lease, 2n);
    await run(put('a', '4'));
    assert.deepEqual(await keys(), ['b', '']);
    assert.equal((await fixture.get('a'))?.lease, 0n);
    await run(remove('b'));
    assert.deepEqual(await keys(), ['', '']);
    await run(put('b', '5'));
    await run(revoke(1n));
    assert.deepEqual(await fixture.rows(), ['a=4@6', 'b=5@8'], 'what hung on it before does no more');
    isError(await run(put('c', '', { lease: 1n })), 'LeaseNotFound', 8);
  });

  kvTest('B-52 a revocation deletes all its keys in their order and in one revision, and says why', async (fixture) => {
    const { run, driver } = fixture;
    await run(grant(1n), grant(2n), ...['c', 'a', 'ab', 'b'].map((key) => put(key, '1', { lease: 1n })));
    await run(put('kept', '1', { lease: 2n }));
    const [written] = (await driver.runForWritten(revoke(1n, true))).events;
    assert.equal(written?.revision, 7);
    assert.deepEqual(
      deletedIn(written?.events ?? []),
      ['a', 'ab', 'b', 'c'].map((key) => ['delete', key, 7, 'lease expired']),
    );
    assert.deepEqual(await fixture.rows(), ['kept=1@6']);
    const [other] = (await driver.runForWritten(revoke(2n))).events;
    assert.deepEqual(deletedIn(other?.events ?? []), [['delete', 'kept', 8, 'lease revoked']]);
    isError(await run(revoke(2n)), 'LeaseNotFound', 8);
    await run(grant(3n));
    assert.deepEqual(await run(revoke(3n)), { type: 'lease.revoke', body: { revision: 8 } }, 'without keys: none');
    assert.deepEqual(await leasesOf(fixture), []);
  });

  kvTest(
    'B-53 leases, checkpoints and attachments are there after a restart; what was only applied is not',
    async (fixture) => {
      await fixture.run(grant(1n), grant(2n, 8_000), put('a', '1', { lease: 1n }), put('b', '1', { lease: 2n }));
      await fixture.run(put('a', '2', { lease: 2n }), note(2n, 3_000), grant(3n), revoke(3n));
      const before = [
        [1, 60_000, 0, []],
        [2, 8_000, 3_000, ['a', 'b']],
      ];
      assert.deepEqual(await leasesOf(fixture), before);
      await fixture.driver.apply(note(2n, 0), put('a', '3'), grant(4n));
      const again = await fixture.reopen();
      assert.deepEqual(await leasesOf(again), before);
      await again.run(note(2n, 0), note(9n, 5));
      assert.deepEqual(
        await leasesOf(again),
        [before[0], [2, 8_000, 0, ['a', 'b']]],
        'a note taken back; one of no lease',
      );
      const third = await again.reopen();
      await third.run(revoke(2n));
      assert.deepEqual(await third.rows(), []);
      await third.store.close();
    },
  );

  kvTest('a TTL on a put makes its lease in the same revision; two puts may share it', async (fixture) => {
    const { run } = fixture;
    const made = await run(put('a', '1', { lease: 5n, ttl_ms: 4_000 }));
    assert.deepEqual(made, { type: 'put', body: { revision: 2, prev_kv: null, lease: 5n } });
    isError(await run(put('b', '1', { lease: 5n, ttl_ms: 4_000 })), 'LeaseExist', 2);
    const both = txn([], [{ put: putRequest('c', '1', { lease: 6n, ttl_ms: 1_000 }) }, withOwn('d', 6n)]);
    await run(both);
    const leases = [
      [5, 4_000, 0, ['a']],
      [6, 1_000, 0, ['c', 'd']],
    ];
    assert.deepEqual(await leasesOf(fixture), leases);
    isError(await run(txn([], [{ put: putRequest('e') }, withOwn('f', 6n)])), 'LeaseExist', 3);
    assert.deepEqual(await fixture.rows(), ['a=1@2', 'c=1@3', 'd=@3'], 'and nothing of it was done');
    assert.deepEqual(await leasesOf(fixture), leases);
    await run(revoke(6n, true));
    assert.deepEqual(await fixture.rows(), ['a=1@2']);
  });

  kvTest('[safety] a dry run leaves leases as they were', async (fixture) => {
    await fixture.run(grant(1n), grant(2n), put('a', '1', { lease: 1n }));
    const again = await fixture.reopen();
    // The record of a is not in memory after a restart: all of these are applied twice.
    const decisions = await again.driver.apply(
      put('a', '2', { prev_kv: true, lease: 2n }),
      grant(3n),
      put('b', '1', { lease: 3n }),
      note(2n, 10),
      revoke(1n),
      put('c', '1', { lease: 4n, ttl_ms: 50 }),
    );
    assert.deepEqual(
      decisions.map(({ type }) => type),
      ['put', 'lease.grant', 'put', 'lease.checkpoint', 'lease.revoke', 'put'],
    );
    const after = [
      [2, 60_000, 10, ['a']],
      [3, 60_000, 0, ['b']],
      [4, 50, 0, ['c']],
    ];
    assert.deepEqual(await leasesOf(again), after);
    await again.store.flush();
    const third = await again.reopen();
    assert.deepEqual(await leasesOf(third), after);
    await third.store.close();
  });

  kvTest(
    'a decision names what it changed among the leases: the lease ticker counts by it',
    async ({ store, driver }) => {
      const apply = async (index: number, operation: CommandBody) =>
        (await store.apply([entryOf(index, operation)]))[0];
      const lease = { id: 1n, ttl_ms: 60_000, remaining_ms: 0 };
      assert.deepEqual((await apply(1, grant(1n)))?.leases, [{ id: 1n, before: null, after: lease }]);
      assert.deepEqual((await apply(2, grant(1n)))?.leases, [], 'refused: nothing');
      const noted = { ...lease, remaining_ms: 5 };
      assert.deepEqual((await apply(3, note(1n, 5)))?.leases, [{ id: 1n, before: lease, after: noted }]);
      assert.deepEqual((await apply(4, revoke(1n)))?.leases, [{ id: 1n, before: noted, after: null }]);
      driver.index = 4;
    },
  );

  kvTest('[safety] the hash of the state knows of every lease, note and attachment', async (fixture) => {
    const hashes = new Set<number>();
    const steps: readonly CommandBody[] = [
      put('a', '1'),
      grant(1n),
      note(1n, 5),
      note(1n, 6),
      put('a', '1', { lease: 1n }),
      grant(2n),
    ];
    for (const step of steps) {
      await fixture.run(step);
      hashes.add((await fixture.store.hashState()).hash);
    }
    assert.equal(hashes.size, steps.length);
  });

  kvTest('[safety] a snapshot carries leases, checkpoints and attachments', async (fixture) => {
    await fixture.run(grant(-1n, 9_000), put('käse', '1', { lease: -1n }), note(-1n, 77));
    const source = await fixture.store.snapshot(clusterOf(1n), 'test');
    let bytes = Buffer.alloc(0);
    for (let piece = await source.next(); piece !== null; piece = await source.next()) {
      bytes = Buffer.concat([bytes, piece]);
    }
    await source.close();
    const id = Buffer.alloc(8, 0xff);
    const row = Buffer.alloc(16);
    row.writeBigUInt64BE(9_000n, 0);
    row.writeBigUInt64BE(77n, 8);
    assert.ok(bytes.includes(Buffer.concat([Buffer.from('l'), id, row])), 'the lease');
    assert.ok(bytes.includes(Buffer.concat([Buffer.from('a'), id, fromText('käse')])), 'the attachment');
  });
}

const withOwn = (key: string, lease: bigint) => ({ put: putRequest(key, '', { lease, ttl_ms: 1_000 }) });
