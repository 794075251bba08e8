/** The overlay against a plain list of its changes, while flushes take any number of whole revisions away. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { memoryCosts, newKeyBytes } from '../../../common/api/memory.js';
import { fromText } from '../../../common/base/bytes.js';
import { revision } from '../../../common/raft-types.js';
import type { Change } from '../../../store/state/revision-record.js';
import { StateOverlay } from '../../../store/state/state-overlay.js';
import type { LeaseTable } from '../../../store/tables/lease-table.js';
import { createChance } from '../../../test-kit/testing/simulated/random.js';
import { only } from '../../model/replace.js';
import { forSeeds } from '../../support/seeds.js';

const KEYS = ['a', 'bb', 'ccc', 'dddd'];
const noPause = (): undefined => undefined;

async function runSeed(seed: number): Promise<void> {
  const chance = createChance(seed);
  const overlay = new StateOverlay(only<LeaseTable>({ leaseOf: () => 0n }), { revision: 1, compact_revision: -1 });
  const versions = new Map<string, number>();
  const unflushed: Change[] = [];

  const write = async (): Promise<void> => {
    const at = revision(overlay.revision + 1);
    for (const key of chance.shuffled(KEYS).slice(chance.below(1, KEYS.length))) {
      if (chance.happens(0.3) && versions.delete(key)) {
        await overlay.delete([key], 'user', noPause);
        continue;
      }
      const version = (versions.get(key) ?? 0) + 1;
      versions.set(key, version);
      const bytes = fromText(key);
      overlay.put(key, { key: bytes, value: bytes, create_revision: at, mod_revision: at, version, lease: 0n });
    }
    unflushed.push(...overlay.commit().changes);
  };
  const flush = (): void => {
    const upTo = overlay.revision - chance.below(0, 3);
    const flushed = unflushed.splice(0, unflushed.filter(({ main }) => main <= upTo).length);
    for (const change of flushed) overlay.settle(change);
    overlay.renew(flushed.length);
  };

  for (let step = 0; step < 100; step++) {
    await chance.pick([write, write, flush])();
    const at = overlay.revision - chance.below(0, 3);
    const sorted = await overlay.sortedKeys(at, noPause);
    for (const key of KEYS) {
      const changes = unflushed.filter((change) => change.key === key);
      const visible = changes.findLast(({ main }) => main <= at);
      assert.equal(overlay.has(key), changes.length > 0);
      assert.equal(overlay.changeAt(key, at), visible);
      assert.ok(visible === undefined || sorted.has(key), 'a range finds each changed key');
    }
    const created = unflushed.filter(({ kv }) => kv.version === 1);
    const created_bytes = created.reduce((sum, { key }) => sum + newKeyBytes(key.length), 0);
    assert.equal(overlay.created_keys, created.length);
    assert.equal(overlay.index_bytes, created_bytes + (unflushed.length - created.length) * memoryCosts.change);
  }
}

test('the overlay shows, and counts the memory of, exactly the changes that are not flushed', () =>
  forSeeds(10, runSeed));
