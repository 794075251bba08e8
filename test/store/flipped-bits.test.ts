/** One flipped bit anywhere in the files of a state: it is found, or changes nothing that anybody can read. */
import assert from 'node:assert/strict';
import { cpSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { before, test } from 'node:test';
import { CheckedEngineFactory } from '../../store/engine/checked-engine.js';
import { MvccStore } from '../../store/mvcc.js';
import { DamagedStateError } from '../../store/errors.js';
import { createChance } from '../../test-kit/testing/simulated/random.js';
import { temporaryDirectory } from '../support/directories.js';
import { ALL, compact, Driver, eagerClock, put, remove } from './kv-steps.js';
import { rocksIn } from './engine/rocks.js';

const DIRECTORY = 'store/0';
const root = temporaryDirectory();
/** What the state was after each entry that it may end at. */
const hashes = new Map<number, number>();

const storeIn = (name: string): MvccStore =>
  new MvccStore(new CheckedEngineFactory(rocksIn(join(root, name))), eagerClock);

before(async () => {
  for (const boot of [1, 2, 3]) {
    const store = storeIn('whole');
    store.journal_bytes_before_fold = 4_000;
    const driver = new Driver(store, (await store.open(DIRECTORY)).applied);
    for (let step = 0; step < 60; step++) {
      await driver.run(
        put(`k${step % 25}`, `${boot}.${step}`.repeat(30)),
        put(`m${step}`, 'x'),
        remove(`m${step - 2}`),
      );
      if (step % 30 === 29) await driver.run(compact(store.status.revision - 20));
      const { applied, hash } = await store.hashState();
      hashes.set(applied, hash);
    }
    await store.close();
  }
});

/** Everything that can be read of a state; its last applied entry and its hash. */
async function readAll(store: MvccStore): Promise<readonly [applied: number, hash: number]> {
  await store.open(DIRECTORY);
  await store.verify();
  const { compact_revision, revision } = store.status;
  const ranges = [{ key: ALL, range_end: ALL }];
  const request = { ranges, from: compact_revision + 1, prev_kv: true, bytes_max: 1e9, revisions_max: 1e9 };
  const { revisions } = await store.history(request);
  assert.equal(revisions.length, revision - compact_revision, 'no revision is left out');
  const { applied, hash } = await store.hashState();
  return [applied, hash];
}

test('[safety] a flipped bit is found, or nothing that is read is wrong', async () => {
  const chance = createChance(20_261_218);
  const directory = join(root, 'whole', DIRECTORY);
  const files = readdirSync(directory).filter((name) => statSync(join(directory, name)).size > 0);
  let found = 0;
  for (let n = 0; n < 80; n++) {
    rmSync(join(root, 'flipped'), { recursive: true, force: true });
    cpSync(join(root, 'whole'), join(root, 'flipped'), { recursive: true });
    const file = files[n % files.length] ?? '';
    const path = join(root, 'flipped', DIRECTORY, file);
    const bytes = readFileSync(path);
    const at = chance.below(0, bytes.length);
    bytes[at] = (bytes[at] as number) ^ (1 << chance.below(0, 8));
    writeFileSync(path, bytes);
    const store = storeIn('flipped');
    try {
      const [applied, hash] = await readAll(store);
      assert.equal(hash, hashes.get(applied), `${file}, byte ${at}: the state at entry ${applied} is another one`);
    } catch (error) {
      if (!(error instanceof DamagedStateError)) throw error;
      found++;
    } finally {
      await store.close();
    }
  }
  assert.ok(found >= 20, `${found} were found`);
});
