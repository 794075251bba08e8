/** `snapshot save` and `status` with real files, and a member that sends what the test chooses. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Maintenance, Snapshot } from '../../../client/index.js';
import { errorOf } from '../../../common/api/errors.js';
import { createPartFile } from '../../../store/backup/copy-file.js';
import { boltBytes, withHash } from '../../store/etcd-file/files.js';
import { temporaryDirectory } from '../../support/directories.js';
import { runCtl } from './fake-cluster.js';

const whole = withHash(boltBytes({ key: [], meta: [] }));

function scratch() {
  const directory = temporaryDirectory();
  return { directory, path: join(directory, 'a.db') };
}

const sending =
  (parts: readonly (Uint8Array | Error)[], more: Partial<Snapshot> = {}): Maintenance['snapshot'] =>
  async (options) => {
    const { member = 'n1' } = more;
    options?.onProgress?.({ member, phase: 'waiting', doneBytes: 0, totalBytes: 0 });
    return {
      ...{ member, revision: 1, keys: 0, leases: 0, sizeBytes: whole.length, ...more },
      sha256: whole.subarray(-32).toString('hex'),
      close: async () => undefined,
      async *[Symbol.asyncIterator]() {
        for (const part of parts) {
          if (part instanceof Error) throw part;
          yield part;
        }
      },
    };
  };

const save = (path: string, snapshot: Maintenance['snapshot'], ...flags: string[]) =>
  runCtl(['snapshot', 'save', path, ...flags], { cluster: { snapshot } });

test('save replaces the file and a leftover part with a private file, which status checks', async () => {
  const { directory, path } = scratch();
  for (const name of [path, `${path}.part`]) writeFileSync(name, Buffer.alloc(100_000), { mode: 0o644 });
  assert.equal((await save(path, sending([whole]))).stdout, `Snapshot saved at ${path}\n`);
  assert.deepEqual([readFileSync(path), statSync(path).mode & 0o777, readdirSync(directory)], [whole, 0o600, ['a.db']]);
  const status = (...flags: string[]) => runCtl(['snapshot', 'status', path, ...flags]);
  assert.match((await status('-wjson')).stdout, /^{"hash":\d+,"revision":0,"totalKey":0,"totalSize":\d+,"version":""}/);
  writeFileSync(path, whole.subarray(0, -32));
  assert.deepEqual([(await status()).code, (await status('--skip-hash-check')).code], [1, 0]);
});

test('a download that is cut off or damaged leaves the earlier file, and nothing else', async () => {
  const { directory, path } = scratch();
  writeFileSync(path, 'earlier');
  for (const at of [0, 1, 4096, 8192 + 32, whole.length - 33, whole.length - 32, whole.length - 1]) {
    const head = whole.subarray(0, at);
    for (const parts of [[head], [head, errorOf('Timeout')], [whole.map((byte, i) => (i === at ? byte ^ 1 : byte))]]) {
      const { code, stderr } = await save(path, sending(parts), '--members=n1');
      assert.match(stderr, /^Error: saving from n1 failed: .*(SHA-256|timed out)/);
      assert.deepEqual([code, readFileSync(path, 'utf8'), readdirSync(directory)], [1, 'earlier', ['a.db']]);
    }
  }
});

test('save starts again at another member, from an empty file', async () => {
  const { path } = scratch();
  const { stderr } = await save(path, (options) =>
    (options?.avoid?.includes('n1') ? sending([whole], { member: 'n2' }) : sending([whole, whole, errorOf('Timeout')]))(
      options,
    ),
  );
  assert.match(stderr, /^Saving from n1 failed .*\nFetched revision 1 from n2/);
  assert.deepEqual(readFileSync(path), whole);
});

test('a snapshot that does not fit the disk is not fetched', async () => {
  const { directory, path } = scratch();
  const { code, stderr } = await save(path, sending([], { sizeBytes: 2 ** 62 }));
  assert.match(stderr, /the snapshot needs 4.0 EiB, but the disk has only .* free/);
  assert.deepEqual([code, readdirSync(directory)], [6, []]);
});

test("of two writers to one path, neither publishes or removes the other's unfinished file", async () => {
  const { path } = scratch();
  const [first, second] = [await createPartFile(path), await createPartFile(path)];
  await assert.rejects(first.publish(), /another save/);
  await first.close();
  await second.write(whole, 0);
  await second.publish();
  await second.close();
  assert.deepEqual(readFileSync(path), whole);
});

test('mistakes are refused before the cluster is asked', async () => {
  const { directory, path } = scratch();
  symlinkSync(path, join(directory, 'link'));
  const mistakes: readonly (readonly [readonly string[], number, RegExp])[] = [
    [['save'], 128, /expects one argument/],
    [['save', directory], 128, /is a directory/],
    [['save', join(directory, 'link')], 128, /is a link/],
    [['save', join(directory, 'none/a.db')], 6, /there is no directory/],
    [['save', path, '--members=n1,n2'], 128, /name one, or none/],
    [['restore', 'a.db', '--data-dir', 'd'], 1, /quorate restore a.db --name/],
  ];
  for (const [words, expected, text] of mistakes) {
    const { code, stderr } = await runCtl(['snapshot', ...words]);
    assert.match(stderr, text);
    assert.equal(code, expected, stderr);
  }
});
