/** A replica's store against a member's: random commands, with copies, compactions and crashes in between. */
import assert from 'node:assert/strict';
import type { CommandBody } from '../../../common/operations/commands.js';
import type { MvccStore } from '../../../store/mvcc.js';
import type { KvStore } from '../../../store/ports.js';
import type { ReplicaStore } from '../../../store/replica/replica-store.js';
import { keyLayout } from '../../../store/rows/keys.js';
import { type Content, contentOf, PagedEngines, wholeHistory, withoutRows } from '../../model/store-content.js';
import { bytesOf, Driver, plain, put } from '../kv-steps.js';
import { makeRandom, randomOperation, randomRange } from '../random-operations.js';
import { memoryStore } from '../../support/memory-store.js';
import { CLUSTER, HELD, historyOf, memoryDirectory } from './replica-directory.js';

type Random = ReturnType<typeof makeRandom>;

function commandsOf(random: Random, revision: number): readonly CommandBody[] {
  const id = BigInt(1 + random(2));
  if (random(12) === 0) return [{ type: 'lease.revoke', id, expired: random(2) === 0 }];
  if (random(6) === 0) return [{ type: 'lease.grant', id, ttl_ms: 60_000 }, put(`c${random(5)}`, 'v', { lease: id })];
  return [randomOperation(random, revision)].filter(({ type }) => type !== 'compact');
}

async function copyInPages(member: KvStore, replica: ReplicaStore): Promise<void> {
  const { revision } = member.status;
  await replica.draft.clear();
  let after = bytesOf('');
  for (let more = true; more;) {
    const page = await member.page({ ranges: [HELD], revision, after, bytes_max: 6 });
    await replica.draft.write(page.kvs);
    after = page.kvs.at(-1)?.key ?? after;
    more = page.more;
  }
  const copy = await replica.beginCopy(CLUSTER, revision);
  for await (const kvs of replica.draft.pages()) await copy.add(kvs);
  await copy.finish();
}

/** A replica has the keys of its prefixes, and knows their leases only by id. It has no users and no timelines. */
function heldByReplica({ revision, pairs, rows }: Content) {
  const isHeld = (key: string): boolean => key.startsWith('c');
  const attachments = rows.filter(({ kind, key }) => kind === 'a' && isHeld(key.slice(keyLayout.bytes)));
  return { revision, pairs: pairs.filter(({ key }) => isHeld(key)), attachments, rows: withoutRows(rows, 'alntu') };
}

async function compare(random: Random, member: KvStore, replica: ReplicaStore): Promise<void> {
  const { revision, compact_revision } = replica.kv.status;
  for (const range of [HELD, { key: Buffer.from('c\xfe', 'latin1'), range_end: bytesOf('') }]) {
    const past = compact_revision + random(revision - compact_revision + 1);
    const request = { ...randomRange(random, revision), ...range, revision: random(2) * past };
    const expected = await member.range(request);
    assert.deepEqual(plain(await replica.kv.range(request)), plain(expected));
    assert.deepEqual(
      plain(await wholeHistory(replica.kv, past + 1, range)),
      plain(await wholeHistory(member, past + 1, range)),
    );
    await assert.rejects(historyOf(replica.kv, replica.eventsFrom - 1, range), /compacted/);
  }
}

export async function runReplica(seed: number, rounds: number): Promise<void> {
  const random = makeRandom(seed);
  const memberEngines = new PagedEngines();
  const member = await memoryStore(memberEngines);
  const driver = new Driver(member);
  const { engines, open } = memoryDirectory();
  const start = async (): Promise<ReplicaStore> => {
    const started = await open({ history_bytes: 2_000 });
    (started.kv as MvccStore).journal_bytes_before_fold = 100;
    return started;
  };
  let replica = await start();
  for (let round = 0; round < rounds; round++) {
    for (let n = random(6); n > 0; n--) await driver.run(...commandsOf(random, member.status.revision));
    if (round === 0 || random(25) === 0) await copyInPages(member, replica);
    // A watcher that resumes may repeat revisions.
    const revisions = await wholeHistory(member, Math.max(1, replica.revision + 1 - random(3)), HELD);
    const upTo = member.status.revision;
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
    if (random(3) > 0) continue;
    const copied = await contentOf(replica.kv as MvccStore, engines);
    assert.deepEqual(heldByReplica(copied), heldByReplica(await contentOf(member, memberEngines)));
  }
  await Promise.all([replica.close(), member.close()]);
}
