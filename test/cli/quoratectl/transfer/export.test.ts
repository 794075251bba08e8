/** `export` against a real store, and what happens when the output cannot be written. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import type { Leases } from '../../../../client/lease-types.js';
import { only } from '../../../model/replace.js';
import { temporaryDirectory } from '../../../support/directories.js';
import { header } from '../fake-cluster.js';
import { numbered, pass, withStore } from './store.js';

test('an export has a line for each key, and leaves out the keys with a lease', async (t) => {
  const { kv, ctl } = await withStore(t);
  await kv.put('a/text', '<é>\n\u009b');
  await kv.put('a/bytes', Uint8Array.of(0xff));
  await kv.put('a/leased', 'v', { ttlMs: 600_000 });
  await kv.put('b', 'v');
  assert.deepEqual(await ctl('export a/'), {
    stdout: String.raw`{
  "format": "quorate-export-1",
  "prefix": "a/",
  "revision": 5,
  "keys": [
    {"key": "a/bytes", "value": {"base64":"/w=="}},
    {"key": "a/text", "value": "<é>\n\u009b"}
  ]
}
`,
    stderr: 'Exported 2 keys at revision 5.\nLeft out 1 key with a lease; --include-leased adds them.\n',
  });
  assert.match((await ctl('export a/ --include-leased')).stdout, /"a\/leased", "value": "v", "leased": true/);
  assert.match((await ctl('export out.json')).stderr, /No key starts with "out.json"/);
});

test('each key with a lease keeps the time that it has left, in every page and batch', async (t) => {
  const [from, to] = [await withStore(t), await withStore(t)];
  const HOUR_MS = 3_600_000;
  // The third page has more leases than are looked up at once, and the import takes two batches.
  const hours = new Map(numbered('k/', 160).map((key, at) => [key, at % 20 === 0 ? 0 : at]));
  await Promise.all([...hours].map(([key, left]) => from.kv.put(key, '', left === 0 ? {} : { ttlMs: left * HOUR_MS })));
  await to.ctl('import - --include-leased', (await from.ctl('export --include-leased')).stdout);
  for (const [key, left] of hours) {
    const { lease } = (await to.kv.get(key)).kvs[0] ?? assert.fail(key);
    const ttl_ms = lease === 0n ? 0 : (await to.lease.timeToLive(lease)).grantedTtlMs;
    assert.equal(Math.round(ttl_ms / HOUR_MS), left, key);
  }
});

test('with --overwrite, an equal value gets the new TTL', async (t) => {
  const [from, to] = [await withStore(t), await withStore(t)];
  await to.kv.put('code', '4711', { ttlMs: 600_000 });
  await from.kv.put('code', '4711', { ttlMs: 6_000_000 });
  await to.ctl('import - --include-leased --overwrite', (await from.ctl('export --include-leased')).stdout);
  const renewed = await to.lease.timeToLive((await to.kv.get('code')).kvs[0]?.lease ?? 0n);
  assert.ok(renewed.grantedTtlMs > 600_000);
});

test('every byte survives an export and an import, also above the size that stays in memory', async (t) => {
  const [from, to] = [await withStore(t), await withStore(t)];
  await to.ctl('import -', (await from.ctl('export')).stdout);
  for (let byte = 0; byte < 256; byte++) await from.kv.put(Uint8Array.of(byte), Uint8Array.of(byte));
  for (const text of ['\ufeff', 'a\ufeff\r\n', '😀\u2028', '__proto__', '{"base64":"YQ=="}'])
    await from.kv.put(text, text);
  await from.fill(['empty'], '');
  await from.fill(numbered('large/', 3), 'é'.repeat(600_000));
  await to.ctl('import -', (await from.ctl('export')).stdout);
  assert.deepEqual(await to.state(), await from.state());
});

test('[safety] writes and a compaction during an export do not change it, or else it fails', async (t) => {
  const { kv, ctl, fill, beforeGet, revision } = await withStore(t);
  await fill(numbered('a/', 100));
  const keysOf = async (): Promise<unknown> => (JSON.parse((await ctl('export a/')).stdout) as { keys: unknown }).keys;
  const compactAfter = (change: () => Promise<unknown>) => () =>
    change().then(async () => kv.compact(await revision()));
  const expected = await keysOf();
  beforeGet.push(
    pass,
    compactAfter(() => kv.put('b', '')),
  );
  assert.deepEqual(await keysOf(), expected);
  beforeGet.push(pass, () => kv.put('a/1099', 'new'));
  assert.deepEqual(await keysOf(), expected);

  for (const change of [() => kv.put('a/1098', 'new'), () => kv.delete('a/1097'), () => kv.put('a/z', '')]) {
    beforeGet.push(
      pass,
      compactAfter(() => change().then(() => kv.put('b', ''))),
    );
    const { stdout, stderr } = await ctl('export a/', '', 1);
    assert.match(stderr, /was compacted during the export.*the output is incomplete/);
    assert.match((await ctl('import -', stdout, 3)).stderr, /the JSON ends too early/);
  }
});

test('[safety] the prompt for a password does not get into an export or a listing', async (t) => {
  const { ctl, fill } = await withStore(t);
  await fill(['a']);
  for (const command of ['export', 'ls']) {
    const { stdout, stderr } = await ctl(`${command} --user alice`, 'secret\n');
    assert.equal(stdout, (await ctl(command)).stdout);
    assert.match(stderr, /^Password: /);
  }
  assert.match((await ctl('import - --user alice', '[]', 128)).stderr, /set QUORATECTL_PASSWORD/);
});

test('[safety] output that a file takes only in part gives exit code 6', () => {
  const directory = temporaryDirectory();
  const main = fileURLToPath(new URL('../../../../cli/quoratectl/main.js', import.meta.url));
  const script = 'ulimit -f 1; exec "$0" "$1" help > help.txt';
  const { status, stderr } = spawnSync('sh', ['-c', script, process.execPath, main], { cwd: directory });
  assert.match(stderr.toString(), /^Error: cannot write the output: EFBIG/);
  assert.equal(status, 6);
});

test('a key whose lease ends during the export is exported with a TTL that an import takes', async (t) => {
  const timeToLive = async (id: bigint) => ({ header, id, ttlMs: -1, grantedTtlMs: 0, keys: [] });
  const { kv, ctl } = await withStore(t, { lease: only<Leases>({ timeToLive }) });
  await kv.put('k', 'v', { ttlMs: 600_000 });
  assert.match((await ctl('export --include-leased')).stdout, /"leased": true, "ttl_ms": 1}/);
});
