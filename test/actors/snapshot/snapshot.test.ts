/** The snapshot actor: which failures of a fetch end the node, and how pieces are requested ahead. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createActor, fromCallback, setup } from 'xstate';
import { post, type System } from '../../../actors/shared/messages/dispatch.js';
import type { MessagesByActor } from '../../../actors/shared/messages/addresses.js';
import { OfferedChunks, pullAhead } from '../../../actors/snapshot/chunks.js';
import { snapshotActor } from '../../../actors/snapshot/snapshot.js';
import type { ClusterId, Index, MemberId, Term } from '../../../common/raft-types.js';
import { DiskError } from '../../../store/errors.js';
import { eagerClock, memberOf } from '../../store/kv-steps.js';
import { testPorts } from '../test-ports.js';

const snapshot = {
  index: 7 as Index,
  term: 1 as Term,
  configuration: { voters: [memberOf(1n, 'n1')], learners: [] },
  id: 's1',
  size_bytes: 10,
};

/** Installs once an hour into a sink that cannot be opened. Raft is notified, or the node ends with the error. */
function installWith(
  failure: Error,
  attempts = 1,
): Promise<{ readonly reported: MessagesByActor['raft'] } | { readonly ended: unknown }> {
  const snapshots = { receive: () => Promise.reject(failure), sweep: () => Promise.resolve() };
  let failures = 0;
  const ports = testPorts({ clock: { ...eagerClock, now_ms: () => failures * 3_600_000 }, snapshots });
  return new Promise((resolve) => {
    const fetch = (): void =>
      post(actor.system as System, 'snapshot', { type: 'fetchSnapshot', from: 2n as MemberId, snapshot });
    const raft = fromCallback<MessagesByActor['raft']>(({ receive }) =>
      receive((reported) => (++failures < attempts ? fetch() : resolve({ reported }))),
    );
    const actors = setup({ actors: { raft, snapshot: snapshotActor } }).createMachine({
      invoke: [
        { src: 'raft', systemId: 'raft' },
        {
          src: 'snapshot',
          systemId: 'snapshot',
          input: { ports, cluster: 9n as ClusterId, settings: { cluster_name: 'c' } },
        },
      ],
    });
    const actor = createActor(actors);
    actor.subscribe({ error: (ended) => resolve({ ended }) });
    actor.start();
    fetch();
  });
}

test('a snapshot that cannot be fetched is refused, and the node goes on', async () => {
  const reported = { type: 'snapshot.failed', index: 7, reason: 'no piece 3' };
  assert.deepEqual(await installWith(new Error('no piece 3')), { reported });
});

test('a failed listing of the directory may pass, however late, so the node goes on', async () => {
  const unreadable = Object.assign(new Error('EIO: i/o error, scandir'), { code: 'EIO' });
  const reported = { type: 'snapshot.failed', index: 7, reason: unreadable.message };
  assert.deepEqual(await installWith(unreadable, 48), { reported });
});

test('a disk that cannot keep a snapshot ends the node', async () => {
  const full = new DiskError('no space left');
  assert.deepEqual(await installWith(full), { ended: full });
});

test('an offered snapshot is closed when the actor fails', async (t) => {
  const input = { ports: testPorts(), cluster: 9n as ClusterId, settings: { cluster_name: 'c' } };
  const actor = createActor(snapshotActor, { input }).start();
  actor.subscribe({ error: () => undefined });
  createActor(
    fromCallback(() => undefined),
    { parent: actor, systemId: 'raft' },
  );
  const source = { mark: snapshot, size_bytes: 0, next: async () => null, close: t.mock.fn(async () => undefined) };
  actor.send({ type: 'prepared', to: 1n as MemberId, source });
  actor.send({ type: 'failed', during: 'tick', error: new DiskError('no space left') });
  await new Promise(setImmediate);
  assert.equal(source.close.mock.callCount(), 1);
});

/** Its source fails if it is read twice at once, after its end, or after it was closed. */
function offerOf(count: number): OfferedChunks {
  let read = 0;
  let isBusy = false;
  let isClosed = false;
  return new OfferedChunks({
    mark: snapshot,
    size_bytes: count,
    next: async () => {
      assert.ok(!isBusy && !isClosed && read <= count);
      isBusy = true;
      await new Promise(setImmediate);
      isBusy = false;
      read++;
      return read > count ? null : Uint8Array.of(read - 1);
    },
    close: async () => void (isClosed = true),
  });
}

test('pieces are requested ahead, and the oldest can still be requested again', async () => {
  const offered = offerOf(100);
  let highest = 0;
  const next = pullAhead((number) => {
    highest = number;
    return offered.get(number);
  });
  for (let number = 0; number < 100; number++) {
    assert.deepEqual(await next(), Uint8Array.of(number));
    assert.deepEqual(await offered.get(number), Uint8Array.of(number));
    assert.equal(highest, number + 31);
  }
  assert.equal(await next(), null);
  assert.equal(await offered.get(0), null, 'old pieces are not kept');
});

test('requests may arrive in any order, and a closed snapshot is not read', async () => {
  const offered = offerOf(100);
  assert.deepEqual(await Promise.all([offered.get(3), offered.get(1)]), [Uint8Array.of(3), Uint8Array.of(1)]);
  const late = offered.get(20);
  await offered.close();
  assert.equal(await late, null);
});
