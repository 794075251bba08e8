/** etcd's clients take turns at one etcd and one Quorate, of three members each, and say the same of both. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { runEtcdctl, whatIsMissing } from './etcd-process.js';
import { goClient, goIsMissing, throughFailures } from './go-client.js';
import { npmClient } from './npm-client.js';
import { pythonClient, pythonIsMissing } from './python-client.js';
import { beginEtcdctl } from './running-etcdctl.js';
import { pairsUnder, scenes } from './scenes.js';
import { type Served, startEtcdApis, startEtcds } from './served.js';
import { bothStarted, missing, runSideBySide } from './side-by-side.js';

describe("etcd's clients", { skip: missing('etcd') }, () => {
  let etcd: Served;
  let quorate: Served;
  before(async () => {
    [etcd, quorate] = await bothStarted(startEtcds(), startEtcdApis());
  });
  after(() => Promise.all([etcd?.stop(), quorate?.stop()]));

  // Go is first: it counts revisions, and the expiry of a lease that another client has left would add one.
  test('Go', { skip: goIsMissing }, (t) => runSideBySide(t, etcd, quorate, goClient));
  test('Python', { skip: pythonIsMissing }, (t) => runSideBySide(t, etcd, quorate, pythonClient));
  test('Node.js', (t) => runSideBySide(t, etcd, quorate, npmClient));

  // Single lines are in etcdctl.test.ts.
  test('several etcdctl at once', { skip: whatIsMissing() }, async (t) => {
    for (const [name, scene] of Object.entries(scenes)) {
      await t.test(name, async () => {
        const [theirs, ours] = await Promise.all([etcd, quorate].map(({ endpoints }) => scene(endpoints.join(','))));
        assert.deepEqual(ours, theirs);
      });
    }
    await t.test('make-mirror from etcd to Quorate', () => mirror(etcd, quorate, 'there'));
    await t.test('make-mirror from Quorate to etcd', () => mirror(quorate, etcd, 'back'));
  });

  test('a Go program outlives each member of Quorate, and loses nothing', { skip: goIsMissing }, async () => {
    assert.deepEqual(await throughFailures(quorate), [
      'busy',
      'puts were acknowledged true, missing 0, not seen by the watch 0, seen twice 0',
      'the lock is still held: true',
      'unlock: no error',
      'close: no error',
    ]);
  });
});

/** What was there before, and what changes while the mirror stands. */
async function mirror(source: Served, target: Served, name: string): Promise<void> {
  const [from, to] = [source, target].map(({ endpoints }) => endpoints.join(',')) as [string, string];
  const atSource = (...words: readonly string[]) => runEtcdctl(from, { words });
  for (const key of ['a', 'b', 'c']) atSource('put', `${name}/${key}`, key.toUpperCase());
  const words = ['make-mirror', `--prefix=${name}/`, `--dest-prefix=mirror-${name}/`, target.endpoints[0] ?? ''];
  const mirroring = beginEtcdctl(from, ...words);
  const copies = (...pairs: readonly string[]) => pairsUnder(to, `mirror-${name}/`, pairs);
  await copies('a=A', 'b=B', 'c=C');
  atSource('put', `${name}/a`, 'anew');
  atSource('del', `${name}/b`);
  atSource('put', `${name}/d`, 'late');
  await copies('a=anew', 'c=C', 'd=late');
  await mirroring.interrupt();
}
