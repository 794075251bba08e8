/** Contenders wait in one queue, whose keys are deleted while their reads are under way. Nothing else wakes them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { LockContext } from '../../../actors/coordination/context.js';
import type { LocalClient, Succeeded } from '../../../actors/coordination/local-client.js';
import { awaitTurn } from '../../../actors/coordination/turn.js';
import { Waits } from '../../../actors/coordination/waits.js';
import { fromText } from '../../../common/base/bytes.js';
import { createChance } from '../../../test-kit/testing/simulated/random.js';
import type { PendingRequest } from '../../../transport/ports/client-api.js';
import { manualClock, turn } from '../../client/manual-clock.js';
import { only } from '../../model/replace.js';
import { withLimits } from '../../simulation/engine/small-limits.js';
import { Driver, put, remove, txn } from '../../store/kv-steps.js';
import { memoryStore } from '../../support/memory-store.js';
import { forSeeds } from '../../support/seeds.js';

const name = fromText('lock');

async function runSeed(seed: number): Promise<void> {
  const chance = createChance(seed);
  const kv = await memoryStore();
  const driver = new Driver(kv);
  const lateResults: (() => void)[] = [];
  const client = only<LocalClient>({
    isServing: true,
    transact: async (_caller, body) => {
      const result = await kv.read(body);
      await new Promise<void>((resolve) => lateResults.push(resolve));
      return { response: only<Succeeded>({}), result };
    },
  });
  const waits = new Waits({ kv, clock: manualClock() }, client);
  const context = only<LockContext>({ client, waits });
  const queue: string[] = [];
  const waiting = new Set<string>();

  const enter = async (key: string): Promise<void> => {
    waits.applied(await driver.runForWritten(put(key)));
    queue.push(key);
    waiting.add(key);
    const queued = { name, key: fromText(key), rev: kv.applied.revision, deadline_ms: Infinity, waiting_lease: null };
    void awaitTurn(context, only<PendingRequest>({}), queued).then(() => waiting.delete(key));
  };
  const evict = async (): Promise<void> => {
    const keys = queue.splice(chance.below(0, queue.length), chance.pick([1, 1, 2]));
    const others = chance.pick([[], [], ['a', 'b', 'c']]).map((key) => put(key));
    waits.applied(await driver.runForWritten(txn([], [...keys.map((key) => remove(key)), ...others])));
  };
  const deliver = (): void => lateResults.splice(chance.below(0, lateResults.length), 1)[0]?.();

  for (let step = 0; step < 40; step++) {
    if (queue.length < 3) await enter(`lock/${step}`);
    else if (chance.happens(0.4)) await evict();
    else deliver();
    await turn();
    if (lateResults.length > 0) continue;
    assert.deepEqual([...waiting], queue.slice(1), 'exactly those wait that are behind another');
  }
}

test('a contender waits only while it has a key, and another is ahead of it', () =>
  withLimits({ watch_slice_events: 3 }, () => forSeeds(15, runSeed)));
