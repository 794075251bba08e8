/** A repair starts a member's actors again in the same process, with the services that the old ones have used. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { failIn } from '../../../../actors/shared/messages/dispatch.js';
import { statusNow } from '../../../../actors/shared/views/status.js';
import { createClient } from '../../../../client/client.js';
import { userBy } from '../../../../common/api/principal.js';
import { withToken } from '../../../../server/auth/as-root.js';
import { DamagedStateError } from '../../../../store/errors.js';
import { enableAuthWithRoot } from '../../../support/root-user.js';
import { start } from './limited-cluster.js';

for (const finder of ['requests', 'watchHub'] as const) {
  test(`after ${finder} has found damage, tokens still hold and the old watchers no longer count`, async (t) => {
    const { cluster, client, run, open } = await start(t, { '/a/': { watchers: 1 } });
    const node = cluster.member('n1').node ?? assert.fail('n1 is down');
    await run(enableAuthWithRoot(client.auth, 'secret'));
    const token = node.own.vouchFor(userBy('certificate', 'root')) ?? assert.fail('no token');
    const tokenHolder = createClient(withToken(client.connection, token));
    const root = await open('root');
    const first = root.watch('/a/first');
    await run(first.created);
    await assert.rejects(run(root.watch('/a/second').created), { code: 'ResourceExhausted' });

    failIn(node.system, finder, 'tick')(new DamagedStateError('a row is damaged'));
    assert.equal(statusNow(node.system), undefined);
    await run(first.cancel());

    await run(tokenHolder.kv.put('/a/third', 'value'));
    await run(root.watch('/a/third').created);
    assert.equal(node.stats()?.watchers, 1);
  });
}
