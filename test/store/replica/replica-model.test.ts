/** A replica's store against a member's: random commands, with copies, compactions and crashes in between. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { CommandBody } from '../../../common/operations/commands.js';
import { MvccStore } from '../../../store/mvcc.js';
import type { KvStore } from '../../../store/ports.js';
import type { ReplicaStore } from '../../../store/replica/replica-store.js';
import { bytesOf, Driver, plain, put } from '../kv-steps.js';
import { makeRandom, randomOperation, randomRange } from '../random-operations.js';
import { memoryStore } from '../../support/memory-store.js';
import { CLUSTER, HELD, historyOf, memoryDirectory } from './replica-directory.js';

type Random = ReturnType<typeof makeRandom>;

function commandsOf(random: Random, revision: number): readonly CommandBody[] {
  const id = BigInt(1 + random(2));
  if (random(12) === 0) return [{ type: 'lease.revoke', id, expired: random(2) === 0 }];
  if (random(6) === 0) return [{ type: 'lease.grant', id, ttl_ms: 60_000 }, put(`c${random(3)}`, 'v', { lease: id })];
  return [randomOperation(random, revision)].filter(({ type }) => type !== 'compact');
}

async function copyInPages(member: KvStore, replica: ReplicaStore): Promise<void> {
  const { revision } = member.status;
  const copy = await replica.beginCopy(CLUSTER, revision);
  for (let after = bytesOf(''), more = true; more;) {
    const page = await member.page({ ranges: [HELD], revision, after, bytes_max: 6 });
    await copy.add(page.kvs);
    [after, more] = [page.kvs.at(-1)?.key ?? after, page.more];
  }
  await copy.finish();
}

async function compare(random: Random, member: KvStore, replica: ReplicaStore): Promise<void> {
  const { revision, compact_revision } = replica.kv.status;
  for (const range of [HELD, { key: bytesOf('ca'), range_end: bytesOf('') }]) {
    const past = compact_revision + random(revision - compact_revision + 1);
    const request = { ...randomRange(random, revision), ...range, revision: random(2) * past };
    const expected = await member.range(request);
    assert.deepEqual(plain(await replica.kv.range(request)), plain(expected));
    assert.deepEqual(
      plain(await historyOf(replica.kv, past + 1, range)),
      plain(await historyOf(member, past + 1, range)),
    );
    await assert.rejects(historyOf(replica.kv, replica.eventsFrom - 1, range), /compacted/);
  }
}

for (const seed of [1, 2, 3]) {
  test(`a replica reads what a member reads, seed ${seed}`, async () => {
    const random = makeRandom(seed);
    const member = await memoryStore();
    const driver = new Driver(member);
    const { engines, open } = memoryDirectory();
    const start = async (): Promise<ReplicaStore> => {
      const started = await open({ history_bytes: 2_000 });
      (started.kv as MvccStore).journal_bytes_before_fold = 100;
      return started;
    };
    let replica = await start();
    for (let round = 0; round < 150; round++) {
      for (let n = random(6); n > 0; n--) await driver.run(...commandsOf(random, member.status.revision));
      if (round === 0 || random(25) === 0) await copyInPages(member, replica);
      // A watcher that resumes may repeat revisions.
      const { revisions, upTo } = await historyOf(member, Math.max(1, replica.revision + 1 - random(3)));
      const batch = revisions.map(({ revision, events }) => ({ revision, events: events.map(({ event }) => event) }));
      const fresh = batch.filter(({ revision }) => revision > replica.revision);
      assert.deepEqual(plain((await replica.apply(batch, upTo)).events), plain(fresh));
      if (random(15) === 0) await replica.compact(upTo + 2 - random(10));
      if (random(10) === 0) {
        engines.crash((unsynced) => random(unsynced + 1));
        replica = await start();
        await replica.kv.verify();
      }
      await compare(random, member, replica);
    }
    await Promise.all([replica.close(), member.close()]);
  });
}
