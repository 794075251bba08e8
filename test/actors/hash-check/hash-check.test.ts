/** The hash check actor: when it hashes, and what it does about states that differ. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { createActor, fromCallback, setup } from 'xstate';
import { hashCheckActor } from '../../../actors/hash-check/hash-check.js';
import type { MessagesByActor } from '../../../actors/shared/messages/addresses.js';
import { post, type System } from '../../../actors/shared/messages/dispatch.js';
import type { StateHash } from '../../../common/operations/status.js';
import { memberId, revision } from '../../../common/raft-types.js';
import { DamagedStateError } from '../../../store/errors.js';
import { testPorts, testSelf, testSettings } from '../test-ports.js';

const REVISION = revision(1);
const LOCAL_HASH = 7;
const reportOf = (hash: number): StateHash => ({ revision: REVISION, compact_revision: 0, hash });

/** A follower among three voters receives these hashes from the other two, and then a tick. */
async function compareWith(hashes: readonly number[]) {
  const sent: StateHash[] = [];
  const failures: unknown[] = [];
  let isCorrupt = false;
  const hashed = { revision: REVISION, hash: LOCAL_HASH, hash_revision: REVISION, compact_revision: 0 };
  const ports = testPorts({
    kv: { hashKv: () => Promise.resolve(hashed) },
    peers: { sendHash: (_to, report) => void sent.push(report) },
  });
  await ports.kv.open('state');
  const others = [2n, 3n].map((id) => ({ id: memberId(id), name: `n${id}` }));
  const configuration = { voters: [testSelf.member, ...others], learners: [] };
  const input = { ports, settings: testSettings(), self: testSelf, configuration };
  const requests = fromCallback<MessagesByActor['requests']>(({ receive }) =>
    receive((message) => {
      if (message.type === 'compared') isCorrupt = message.corrupt;
    }),
  );
  const idle = fromCallback(() => undefined);
  const actors = setup({ actors: { requests, idle, hashCheck: hashCheckActor } }).createMachine({
    invoke: [
      { src: 'requests', systemId: 'requests' },
      { src: 'idle', systemId: 'backupSchedule' },
      { src: 'hashCheck', systemId: 'hashCheck', input },
    ],
  });
  const parent = createActor(actors);
  parent.subscribe({ error: (error) => failures.push(error) });
  const system = parent.start().system as System;
  for (const [n, hash] of hashes.entries()) {
    post(system, 'hashCheck', { type: 'hashed', from: memberId(BigInt(n + 2)), report: reportOf(hash) });
  }
  post(system, 'hashCheck', { type: 'tick', now_ms: 0 });
  await nextTurn();
  return { sent, failures, isCorrupt };
}

test('a follower that has received no hash sends none', async () => {
  assert.deepEqual(await compareWith([]), { sent: [], failures: [], isCorrupt: false });
});

test('a member that agrees with a majority sends its hash, and goes on', async () => {
  assert.deepEqual(await compareWith([LOCAL_HASH, 9]), {
    sent: [reportOf(LOCAL_HASH)],
    failures: [],
    isCorrupt: false,
  });
});

test('a member that differs from an agreeing majority fails with a damaged state', async () => {
  const { failures, isCorrupt } = await compareWith([9, 9]);
  assert.equal(failures.length, 1);
  assert.ok(failures[0] instanceof DamagedStateError);
  assert.equal(isCorrupt, false);
});

test('three different hashes raise the alarm, and replace no state', async () => {
  const { failures, isCorrupt } = await compareWith([8, 9]);
  assert.deepEqual({ failures, isCorrupt }, { failures: [], isCorrupt: true });
});
