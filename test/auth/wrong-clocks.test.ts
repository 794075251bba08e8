/** Tokens in a cluster in which one member's wall clock is wrong. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { userBy } from '../../common/api/principal.js';
import { limits } from '../../common/limits.js';
import { withToken } from '../../server/auth/as-root.js';
import { createClient } from '../../client/client.js';
import type { MorePorts } from '../../test-kit/testing/member.js';
import { start } from '../actors/requests/limits/limited-cluster.js';
import { enableAuthWithRoot } from '../support/root-user.js';

const DAY_MS = 86_400_000;
const TTL_MS = 60_000;

for (const days of [-2, 2]) {
  test(`beside a clock that is off by ${days} days, each member's token holds at all, and for its TTL`, async (t) => {
    let error_ms = days * DAY_MS;
    const morePorts: MorePorts = ({ clock }, name) =>
      name === 'n3' ? { clock: { ...clock, wall_ms: () => clock.wall_ms() + error_ms } } : {};
    const { cluster, client, run } = await start(t, {}, { members: 3, morePorts, settings: { token_ttl_ms: TTL_MS } });
    await run(enableAuthWithRoot(client.auth, 'secret'));
    await cluster.advance(100);
    const root = userBy('certificate', 'root');
    const issue = () => cluster.members.map(({ node }) => node?.own.vouchFor(root) ?? '');
    const countAccepted = async (tokens: readonly string[]): Promise<number> => {
      const clients = tokens.map((token) => createClient(withToken(client.connection, token)));
      const reads = clients.flatMap(({ kv }) => cluster.members.map(({ name }) => kv.get('k', { member: name })));
      return (await run(Promise.allSettled(reads))).filter(({ status }) => status === 'fulfilled').length;
    };
    const tokens = issue();
    assert.equal(await countAccepted(tokens), 9);
    cluster.member('n3').restart();
    await cluster.advance(2_000);
    assert.equal(await countAccepted(issue()), 9, 'after a restart');
    error_ms = 0;
    await cluster.advance(limits.client_urls_interval_ms);
    assert.equal(await countAccepted(tokens), 9, 'after the clock was set');
    error_ms = days * DAY_MS;
    await cluster.advance(TTL_MS + 1_000);
    assert.equal(await countAccepted(tokens), 0);
    assert.equal(await countAccepted(issue()), 9);
  });
}
