/** `log`, `diff` and `undo` against a real store. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { Bytes } from '../../../client/index.js';
import { noArchive } from '../../../common/api/errors.js';
import { openStoreNode } from '../../conformance/store-node.js';
import { runCtl } from './fake-cluster.js';

/** Writes the values to `k`, from revision 2 on; null deletes it. */
async function withValues(t: TestContext, ...values: (Bytes | null)[]) {
  const { client, stop } = await openStoreNode();
  t.after(stop);
  for (const value of values) await (value === null ? client.kv.delete('k') : client.kv.put('k', value));
  const revisionAt = () => Promise.reject(noArchive());
  const cluster = {
    ...client.kv,
    revisionAt,
    lease: client.lease,
    txn: () => assert.fail('undo makes its own transaction'),
  };
  return async (line: string, expectedCode = 0): Promise<string> => {
    const { stdout, stderr, code } = await runCtl(line.split(' '), { cluster });
    assert.equal(code, expectedCode, `${line}: ${stderr}`);
    return stdout + stderr;
  };
}

const text = (...lines: string[]): string => `${lines.join('\n')}\n`;

test('log lists the changes, and says why the list ends', async (t) => {
  const ctl = await withValues(t, '{"a":1}', '{"a":2}', null, Uint8Array.of(0, 255));
  assert.equal(
    await ctl('log k --rev 3 --limit 1 --diff'),
    text(
      'revision 3: changed, version 2, 7 B',
      '    - .a: 1',
      '    + .a: 2',
      'There are older changes: continue with --rev 2, or list all with --limit 0',
    ),
  );
  assert.equal(await ctl('log typo'), text('No changes of key "typo" up to revision 5'));
  await ctl('compaction 4');
  assert.equal(
    await ctl('log k'),
    text(
      'revision 5: created, version 1, 2 B',
      '    \\x00\\xff',
      'revision 4: deleted',
      'The store was compacted at revision 4: any older changes are gone',
    ),
  );
  assert.match(
    await ctl('log k --limit 1 -w json'),
    /"AP8="},"cause":"user"}],"more":true,"next_revision":4,"compact_/,
  );
  assert.equal(await ctl('__complete zsh quoratectl undo k --to '), text('words', '5\tcreated', '4\tdeleted'));
});

test('log reads on where large values make a page short', async (t) => {
  const ctl = await withValues(t, ...['a', 'b', 'c'].map((character) => character.repeat(600_000)));
  assert.deepEqual((await ctl('log k --limit 0')).match(/\d:/g), ['4:', '3:', '2:']);
  assert.deepEqual((await ctl('log k --limit 2')).match(/\d:/g), ['4:', '3:']);
});

test('diff shows text, bytes and formatting, by default of the last change', async (t) => {
  const ctl = await withValues(t, 'a\nb\n', 'a\nb', Uint8Array.of(97, 0), '[1]', '[ 1 ]');
  assert.equal(
    await ctl('diff k --rev 2 --to 3'),
    text(
      '--- revision 2: version 1',
      '+++ revision 3: version 2',
      '@@ -1,2 +1,2 @@',
      ' a',
      '-b',
      '+b',
      '\\ No newline at end of value',
    ),
  );
  assert.match(await ctl('diff k --to 4'), /\n- 00000001: 0a62\n\+ 00000001: 00\n$/);
  for (const line of ['diff k --to 3 --hex', 'log k --diff --hex']) assert.match(await ctl(line), /- 00000003: 0a\n/);
  assert.match(await ctl('diff k'), /the same JSON, formatted differently/);
  assert.match(await ctl('diff k --rev 1'), /does not exist\n\+\+\+ revision 6: version 5\n@@ -0,0 \+1,1 @@/);
});

test('no format lets a control character through', async (t) => {
  const controls = '\u009b2J\u202e\u007f\u2028';
  const ctl = await withValues(t, `\u001b[2J\r\b${controls}`, '{}', JSON.stringify({ [controls]: controls }));
  const lines = ['log k -w table', 'log k -w fields', 'diff k -w fields', `log ${controls}`];
  for (const line of ['log k', 'log k --diff', 'diff k', 'diff k --rev 2']) lines.push(line, `${line} -w json`);
  for (const line of lines) assert.match(await ctl(line), /^[ -~\n]+$/, line);
});

test('undo says what it did, and a refused one writes nothing', async (t) => {
  const ctl = await withValues(t, 'one', 'two');
  assert.match(await ctl('undo k --to 2 --seen 2', 1), /has changed since revision 2/);
  assert.match(await ctl('undo k --to 02', 1), /"02" is ambiguous/);
  assert.match(await ctl('undo k --to 9', 1), /revision 9 was given, and the latest is 3/);
  assert.match(await ctl('undo k --to 2 -w table', 4), /table not supported/);
  for (const rest of ['k', 'k 2', 'k --to -1', 'k --to 2 --seen=', 'k --to 2 --lease x'])
    await ctl(`undo ${rest}`, 128);
  assert.equal(await ctl('undo k --to 2 --seen 3'), text('restored revision 2 as revision 4'));
  assert.equal(await ctl('get k'), text('k', 'one'));
  assert.match(await ctl('undo k --to 1'), /^deleted at revision 5/);
  assert.match(await ctl('undo k --to 1 -w json'), /"revision":5,.*"action":"none"/);
});

test('undo names --lease when the old lease has ended', async (t) => {
  const ctl = await withValues(t);
  const [id = ''] = /\w{16}/.exec(await ctl('put k v --ttl-ms 60000')) ?? [];
  await ctl(`lease revoke ${id}`);
  assert.match(await ctl('undo k --to 2', 1), /has ended.*--lease 0\n/);
  assert.equal(await ctl('undo k --to 2 --lease 0'), text('restored revision 2 as revision 4'));
});

test('lo still stands for lock', async () => assert.match((await runCtl(['help', 'lo'])).stdout, /quoratectl lock /));
test('p still stands for put', async () => assert.match((await runCtl(['help', 'p'])).stdout, /quoratectl put /));
test('r still stands for role', async () => assert.match((await runCtl(['help', 'r'])).stdout, /quoratectl role /));
