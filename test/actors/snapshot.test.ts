/** The snapshot actor: which failures of a fetch end the node. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createActor, fromCallback, setup } from 'xstate';
import { post, type System } from '../../actors/dispatch.js';
import type { MessagesByActor } from '../../actors/addresses.js';
import { snapshotActor } from '../../actors/raft/snapshots.js';
import type { ClusterId, Index, MemberId, Term } from '../../common/raft-types.js';
import { DiskError } from '../../store/errors.js';
import { eagerClock, memberOf } from '../store/kv-steps.js';
import { testPorts } from './test-ports.js';

const snapshot = {
  index: 7 as Index,
  term: 1 as Term,
  configuration: { voters: [memberOf(1n, 'n1')], learners: [] },
  id: 's1',
  size_bytes: 10,
};

/** Installs into a sink that cannot be opened. Either Raft is notified, or the node ends with the error. */
function installWith(
  failure: Error,
): Promise<{ readonly reported: MessagesByActor['raft'] } | { readonly ended: unknown }> {
  const snapshots = { receive: () => Promise.reject(failure), sweep: () => Promise.resolve() };
  const ports = testPorts({ clock: eagerClock, snapshots });
  return new Promise((resolve) => {
    const raft = fromCallback<MessagesByActor['raft']>(({ receive }) => receive((reported) => resolve({ reported })));
    const actors = setup({ actors: { raft, snapshot: snapshotActor } }).createMachine({
      invoke: [
        { src: 'raft', systemId: 'raft' },
        { src: 'snapshot', systemId: 'snapshot', input: { ports, cluster: 9n as ClusterId, cluster_name: 'c' } },
      ],
    });
    const actor = createActor(actors);
    actor.subscribe({ error: (ended) => resolve({ ended }) });
    actor.start();
    post(actor.system as System, 'snapshot', { type: 'fetchSnapshot', from: 2n as MemberId, snapshot });
  });
}

test('a snapshot that cannot be fetched is refused, and the node goes on', async () => {
  const reported = { type: 'snapshot.failed', index: 7, reason: 'no piece 3' };
  assert.deepEqual(await installWith(new Error('no piece 3')), { reported });
});

test('a disk that cannot keep a snapshot ends the node', async () => {
  const full = new DiskError('no space left');
  assert.deepEqual(await installWith(full), { ended: full });
});
