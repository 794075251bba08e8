/** The apply actor and the state actor while a flush hangs, or a snapshot replaces the state. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createActor, fromCallback, setup } from 'xstate';
import { applyActor } from '../../../actors/apply/apply.js';
import { post, type System } from '../../../actors/shared/messages/dispatch.js';
import type { MessagesByActor } from '../../../actors/shared/messages/addresses.js';
import type { ApplyJob } from '../../../actors/shared/messages/apply.js';
import { stateActor } from '../../../actors/state/state.js';
import { limits } from '../../../common/limits.js';
import type { Index, SnapshotMark, Term } from '../../../common/raft-types.js';
import { MemoryEngineFactory } from '../../../store/engine/memory-engine.js';
import { MvccStore } from '../../../store/mvcc.js';
import type { AppliedEntry } from '../../../store/ports.js';
import { stillVitals } from '../../../test-kit/testing/simulated/still-vitals.js';
import { Driver, eagerClock, entryOf, memberOf, put, putRequest } from '../../store/kv-steps.js';
import { memoryStore } from '../../support/memory-store.js';
import { manualClock } from '../../client/manual-clock.js';

type Received = MessagesByActor['raft'] | MessagesByActor['requests'] | MessagesByActor['leaseTicker'];

/** The two actors, and recorders of the messages they send. */
function startActors(kv: MvccStore, received: (message: Received) => void): System {
  const none = (): Promise<never> => Promise.reject(new Error('not in this test'));
  const snapshots = {
    receive: none,
    damage: none,
    markDamaged: none,
    unused: none,
    discard: none,
    forgetDamage: none,
    repair: none,
    rebase: none,
    sweep: () => Promise.resolve(),
  };
  const listener = fromCallback<Received>(({ receive }) => receive(received));
  const actors = setup({
    actors: {
      apply: applyActor,
      state: stateActor(kv, stillVitals(manualClock())),
      raft: listener,
      requests: listener,
      // These are notified too, for the watchers and the leases.
      bystander: fromCallback(() => undefined),
    },
  }).createMachine({
    invoke: [
      { src: 'raft', systemId: 'raft' },
      { src: 'requests', systemId: 'requests' },
      { src: 'bystander', systemId: 'watchHub' },
      { src: 'bystander', systemId: 'leaseTicker' },
      { src: 'bystander', systemId: 'coordination' },
      { src: 'bystander', systemId: 'eventFeed' },
      { src: 'bystander', systemId: 'beat' },
      { src: 'state', systemId: 'state' },
      {
        src: 'apply',
        systemId: 'apply',
        input: { ports: { kv, snapshots, vitals: stillVitals(manualClock()), clock: manualClock() } },
      },
    ],
  });
  const actor = createActor(actors);
  actor.start();
  return actor.system as System;
}

test('the old state is flushed before an installed snapshot replaces it', async () => {
  const factory = new MemoryEngineFactory();
  const clock = eagerClock;
  const installed = new MvccStore(factory, clock);
  await installed.open('store/1');
  await new Driver(installed).run(...Array.from({ length: 20 }, (_, i) => put('a', String(i))));
  await installed.close();

  const kv = new MvccStore(factory, clock);
  await kv.open('store/0');
  let open = (): void => undefined;
  const gate = new Promise<void>((resolve) => (open = resolve));
  factory.beforeWrite = () => gate;
  const reported: string[] = [];
  let done = (): void => undefined;
  const switched = new Promise<void>((resolve) => (done = resolve));
  let applied = (): void => undefined;
  const system = startActors(kv, (message) => {
    if ('entries' in message) applied();
    if (message.type === 'state.flushed') reported.push(`applied ${message.index}`);
    if (message.type !== 'snapshot.installed') return;
    reported.push(`installed ${message.lastIncluded.index}`);
    done();
  });
  const apply = async (index: number): Promise<void> => {
    const answered = new Promise<void>((resolve) => (applied = resolve));
    const job: ApplyJob = { type: 'apply', entries: [entryOf(index, put('b', String(index)))] };
    post(system, 'apply', job);
    await answered;
  };
  await apply(1);
  await apply(2);
  const configuration = { voters: [memberOf(1n, 'n1')], learners: [] };
  const mark: SnapshotMark = { index: 20 as Index, term: 1 as Term, configuration };
  post(system, 'apply', { type: 'switch', mark, stateDirectory: 'store/1' });
  post(system, 'state', { type: 'flushRequested' });
  open();
  await switched;
  assert.deepEqual(reported, ['applied 2', 'installed 20']);
  assert.equal(kv.status.revision, 21);
  await kv.close();
});

test('applying waits for the flush of many entries, however few bytes they have', async () => {
  const kv = await memoryStore();
  let applied = (): void => undefined;
  const system = startActors(kv, (message) => {
    if ('entries' in message) applied();
  });
  const apply = (from: number, length: number): Promise<void> => {
    const entries = Array.from({ length }, (_, n) => ({
      index: (from + n) as Index,
      term: 1 as Term,
      kind: 'empty' as const,
    }));
    post(system, 'apply', { type: 'apply', entries });
    return new Promise((resolve) => (applied = resolve));
  };
  const many = limits.unflushed_entries_max + 1;
  await apply(1, many);
  const next = apply(many + 1, 1);
  for (let turn = 0; turn < 20; turn++) await new Promise(setImmediate);
  assert.equal(kv.applied.index, many);
  post(system, 'state', { type: 'flushRequested' });
  await next;
  await kv.close();
});

test('a large result is kept only for entries of a term in which this member has led', async () => {
  const kv = await memoryStore();
  let applied = (_type: string | undefined): void => undefined;
  const system = startActors(kv, (message) => {
    if ('entries' in message) applied((message.entries[0] as AppliedEntry).result?.type);
  });
  const operation = { type: 'put', put: { ...putRequest('a', 'v'.repeat(10_000)), prev_kv: true } } as const;
  const apply = (index: number, term: number) =>
    new Promise((resolve) => {
      applied = resolve;
      const entries = [{ ...entryOf(index, operation), term: term as Term }];
      post(system, 'apply', { type: 'apply', entries });
    });
  await apply(1, 1);
  // Its entries of term 2 are committed only in term 4.
  for (const term of [2, 4])
    post(system, 'apply', { type: 'startServing', term: term as Term, firstIndex: 0 as Index });
  const results = [await apply(2, 1), await apply(3, 2), await apply(4, 3), await apply(5, 4)];
  assert.deepEqual(results, ['truncated', 'put', 'truncated', 'put']);
  await kv.close();
});
