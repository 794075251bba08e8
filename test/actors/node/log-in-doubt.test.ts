/** What the log says about its end reaches Raft (machines/raft/extensions/lost-tail.ts). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MorePorts } from '../../../test-kit/testing/member.js';
import { replace } from '../../model/replace.js';
import { start } from '../requests/limits/limited-cluster.js';

for (const trust_log_end of [false, true]) {
  test(`[safety] a member in doubt helps to elect only with --trust-log-end, here ${trust_log_end}`, async (t) => {
    let isInDoubt = false;
    const morePorts: MorePorts = ({ log }) => ({
      log: replace(log, {
        open: async () => {
          const state = await log.open();
          return isInDoubt ? { ...state, hardState: { ...state.hardState, mayLackEntries: true } } : state;
        },
      }),
    });
    const { cluster, client, run } = await start(t, {}, { members: 3, morePorts, settings: { trust_log_end } });
    const hasLeader = (): boolean => cluster.members.some((member) => member.status().role === 'leader');
    await run(client.kv.put('k', 'v'));
    for (const member of cluster.members) member.kill();
    cluster.member('n1').restart();
    await cluster.advance(1_000);
    isInDoubt = true;
    cluster.member('n2').restart();
    assert.equal(await cluster.until(hasLeader, 10_000), trust_log_end);
    cluster.member('n3').restart();
    assert.ok(await cluster.until(hasLeader, 10_000), 'the doubt ends when all have answered');
  });
}
