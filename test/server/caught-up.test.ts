/** A node says that it is ready only when the next node may be stopped. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NodePorts } from '../../actors/shared/ports.js';
import { untilCaughtUp } from '../../server/serve/caught-up.js';
import type { PendingRequest } from '../../transport/ports/client-api.js';
import { testSettings } from '../actors/test-ports.js';
import { turn } from '../client/manual-clock.js';

const voter = {
  peers: true,
  clients: true,
  behind: false,
  trouble: '',
  ok: true,
  state: 'voter',
  commit_index: 9 as number | undefined,
};
const learner = { ...voter, state: 'learner' };

for (const [name, ready, obstacle] of [
  ['a voter waits for its link to the peers', voter, { peers: false }],
  ['a voter waits for its link to the clients', voter, { clients: false }],
  ['a voter waits for the link of its etcd API', voter, { trouble: 'down' }],
  ['a voter waits while it is behind', voter, { behind: true }],
  ['a voter waits for a linearizable read', voter, { ok: false }],
  ['a node that joins waits until it is a voter', voter, { state: 'learner' }],
  ['a learner waits for the commit index', learner, { commit_index: 10 }],
  ['a learner waits until it knows the commit index', learner, { commit_index: undefined }],
] as const) {
  test(name, async () => {
    const now = { ...ready, ...obstacle };
    const isLearner = ready === learner;
    const respond = ({ request, answer }: PendingRequest): void => {
      assert.deepEqual(request.body, { linearizable: !isLearner });
      const own = { id: 2n, state: now.state, progress: { commit_index: now.commit_index } };
      const result = { op: 'cluster.list', body: { members: [{ id: 1n, state: 'voter' }, own] } };
      answer({ ok: now.ok, header: { member_id: 2n, raft_index: 9 }, result } as never);
    };
    const node = {
      serving: Promise.resolve(),
      isLearner: () => isLearner,
      stats: () => now,
      request: (pending: readonly PendingRequest[]) => pending.forEach(respond),
    };
    const linksOf = (kind: 'peers' | 'clients') => ({
      get meters() {
        return { links: [{ connected: true }, { connected: now[kind] }] };
      },
    });
    const host = { etcdApiTrouble: () => Promise.resolve(now.trouble) };
    const ports = { peers: linksOf('peers'), clientApi: linksOf('clients'), host } as unknown as NodePorts;
    const caughtUp = untilCaughtUp(node as never, ports, testSettings({}));
    assert.equal(await Promise.race([caughtUp.then(() => 'ready'), turn()]), undefined);
    Object.assign(now, ready);
    await caughtUp;
  });
}
