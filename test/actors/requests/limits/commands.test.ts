/** Commands that write many keys wait for a limit on rates. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fakeCluster, runCtl } from '../../../cli/quoratectl/fake-cluster.js';
import { wordsOf } from '../../../support/words.js';
import { start } from './limited-cluster.js';

test('an import, an export and an undo outlast a limit on rates', async (t) => {
  const { cluster, client, run } = await start(t, { '/t/': { 'writes-per-second': 50, 'reads-per-second': 200 } });
  const connect = async () => ({ ...fakeCluster(), kv: client.kv, lease: client.lease });
  const ctl = async (line: string, stdin = ''): Promise<string> => {
    const { code, stdout, stderr } = await run(runCtl(wordsOf(line), { stdin, connect }));
    assert.equal(code, 0, stderr);
    return stdout + stderr;
  };
  const keys = Array.from({ length: 300 }, (_, n) => ({ key: `/t/${n}`, value: '' }));
  const began_ms = cluster.now_ms;
  assert.match(await ctl('import -', JSON.stringify(keys)), /Created 300 keys/);
  assert.ok(cluster.now_ms - began_ms > 2_000, 'the limit has not held it up');
  assert.match(await ctl('export /t/'), /\/t\/299/);
  assert.match(await ctl('undo --prefix /t/ --to 1 --yes'), /and deleted 300,/);
});
