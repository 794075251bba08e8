/** The leader removes the members whose pods or volumes are gone, and no others. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { tendMembers } from '../../../cli/pod/companion.js';
import type { ClusterId, MemberId } from '../../../common/raft-types.js';
import { installed } from './api-server.js';

const voters = ['q-0', 'q-1', 'q-2', 'q-other-7'].map((name, at) => ({
  name,
  id: BigInt(at) as MemberId,
  directory: BigInt(0xd0 + at) as MemberId,
}));

for (const [title, replicas, state, expected] of [
  ['a member from outside the set stays', 3, {}, []],
  ['all surplus members are tried, even if one is refused', 1, {}, [1n, 2n]],
  ['scaling to 0 removes nobody', 0, {}, []],
  ['a member whose pod has another directory is removed', 3, { 'waiting.q-1': 'ff' }, [1n]],
  ['members that have just joined or replaced another stay', 3, { 'waiting.q-1': '01', 'waiting.q-2': 'd2' }, []],
] as const) {
  test(title, async () => {
    const { api, kubernetes, emptyPod } = installed();
    api.replicas = replicas;
    await kubernetes.state.update(() => state);
    const tried: MemberId[] = [];
    const remove = (id: MemberId): Promise<void> => {
      tried.push(id);
      return Promise.reject(new Error('unhealthy cluster'));
    };
    await tendMembers(emptyPod('q-0'), { cluster: 10n as ClusterId, configuration: { voters, learners: [] }, remove });
    assert.deepEqual(tried, expected);
    assert.equal((await kubernetes.state.read())['cluster'], '000000000000000a');
  });
}
