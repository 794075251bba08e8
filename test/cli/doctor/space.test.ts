/** The doctor on one member that runs out of quota and of disk, cannot write backups, and has an old certificate. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '../../process/support/ports.js';
import { isError } from '../../../common/api/errors.js';
import { newAuthority } from '../../access/certificates.js';
import { withCluster } from '../../process/support/with-cluster.js';
import { doctorOf } from './doctor.js';

const MiB = 1024 * 1024;
const cluster = await withCluster({ nodes: 1, flags: { 'quota-backend-bytes': String(4 * MiB) } });
const client = await cluster.connect({ timeoutMs: 20_000 });
const { finds, clears, follow, untilFound } = doctorOf(cluster);
const value = new Uint8Array(64 * 1024).map(() => Math.floor(Math.random() * 256));

async function fill(keyOf: (number: number) => string, each = value): Promise<void> {
  await assert.rejects(
    async () => {
      for (let number = 0; number < 1_000; number++) await client.kv.put(keyOf(number), each);
    },
    (error) => isError(error, 'NoSpace'),
  );
}

async function restartWith(flags: Record<string, string>): Promise<void> {
  await cluster.kill('n1');
  cluster.launch('n1', 'n1', flags);
}

test('history that grows and then fills the quota is dropped by the printed command', async () => {
  for (let count = 0; count < 40; count++) await client.kv.put('one', value);
  await finds('no-compaction', /quoratectl compaction 41/);
  await fill(() => 'one');
  await untilFound(({ logged }) => /write rejected: database quota/.test(String(logged)), 'the line of the log');
  await follow(await finds('quota', /puts are rejected.*About (9\d|100) % of it is history/));
  await clears('quota', 'no-compaction');
  await client.kv.put('one', value);
});

test(
  'keys that fill the quota are named by their prefix, and the compaction is advised once they are ' + 'deleted',
  async () => {
    await fill((number) => `logs/${number}`);
    await finds('quota', /largest prefixes: "logs\/".*Delete keys/);
    await client.kv.delete('logs/', { prefix: true });
    await follow(await finds('quota', /\| DANGER: Run `quoratectl compaction/));
    await clears('quota');
  },
);

test('deletions that outlast a compaction at their own revision are freed by the printed steps', async () => {
  await client.kv.put('spare', '');
  await fill((number) => `long/${number}`.padEnd(30_000, '.'), new Uint8Array());
  const { header } = await client.kv.delete('long/', { prefix: true });
  await client.kv.compact(header.revision, { physical: true });
  await finds('quota', /Wait: the last compaction.*put or delete any key/);
  await client.kv.delete('spare');
  await follow(await finds('quota', /\| DANGER: Run `quoratectl compaction/));
  await clears('quota');
});

test('backups that fail, and a certificate that has ended, until their files are mended', async () => {
  const [backups = '', cert = '', key = ''] = ['backups', 'cert.pem', 'key.pem'].map((name) =>
    join(cluster.directory, name),
  );
  const install = (years: number): void => {
    const made = newAuthority('old', undefined, years);
    writeFileSync(cert, made.certificate);
    writeFileSync(key, made.key);
  };
  install(0);
  const [port = 0] = await freePorts(1);
  const tls = { 'listen-client-urls': `https://127.0.0.1:${port}`, 'cert-file': cert, 'key-file': key };
  await restartWith({ ...tls, 'backup-dir': backups, 'backup-interval': '1s' });
  await finds('certificate-ends', /of n1 expired .* ago.*cert\.pem/);
  install(1);
  await clears('certificate-ends');
  rmSync(backups, { recursive: true, force: true, maxRetries: 5 });
  writeFileSync(backups, 'a file in the place of the directory');
  await finds('no-recent-backup', /n1: .*--backup-dir/);
  rmSync(backups);
  mkdirSync(backups, { recursive: true });
  await clears('no-recent-backup');
});

test('little disk left', async (t) => {
  const directory = join(cluster.directory, 'small');
  mkdirSync(directory);
  if (spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=64m', 'tmpfs', directory]).status !== 0) {
    return t.skip('mounting a small file system is not permitted here');
  }
  try {
    writeFileSync(join(directory, 'other'), new Uint8Array(50 * MiB));
    await restartWith({ 'data-dir': join(directory, 'n1') });
    await finds('little-disk', /^n1 has \S+ MiB of disk space left/);
    rmSync(join(directory, 'other'));
    await clears('little-disk');
  } finally {
    await cluster.kill('n1');
    spawnSync('umount', ['--lazy', directory]);
  }
});
