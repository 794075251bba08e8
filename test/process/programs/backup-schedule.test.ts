/** Scheduled backups of real nodes: n1 has a good directory, n2 a broken one, and n3 none. */
import assert from 'node:assert/strict';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '../support/ports.js';
import { withCluster } from '../support/with-cluster.js';
import { temporaryDirectory } from '../../support/directories.js';
import { flagsFor, outputOf, quoratectl } from '../../support/programs.js';
import { until } from '../../support/until.js';

const root = temporaryDirectory();
writeFileSync(join(root, 'n2'), 'a file in place of the directory');
const ports = await freePorts(3);
const origin = (name: string): string => `http://127.0.0.1:${ports[Number(name.slice(1)) - 1]}`;
const cluster = await withCluster({
  flags: (name) => ({ 'listen-metrics-urls': origin(name), ...(name !== 'n3' && { 'backup-dir': join(root, name) }) }),
});
const client = await cluster.connect({ timeoutMs: 20_000 });

const metrics = async (name: string): Promise<string> => (await fetch(`${origin(name)}/metrics`)).text();

const ctl = (...words: string[]) => outputOf(quoratectl([...flagsFor(cluster), ...words]));

test('the member that can write a backup does', async () => {
  await cluster.logged('n1', /scheduled backup written/);
  const files = readdirSync(join(root, 'n1')).join();
  assert.match(files, /^\d{4}-\d\d-\d\dT\d{6}Z-[0-9a-f]{16}-n1-r1\.db$/);
  await ctl('snapshot', 'status', join(root, 'n1', files));
  assert.match(await metrics('n1'), /^quorate_backup_successes_total 1$/m);
  assert.doesNotMatch(await metrics('n3'), /^quorate_backup_age_seconds/m);
});

test('a failure shows in the log, the metrics and the status, but not in health', async () => {
  await cluster.logged('n2', /scheduled backup failed/);
  assert.match(await ctl('endpoint', 'status'), /^n2, .*quorate: scheduled backup failed: .*n2 .* it is a file/m);
  assert.deepEqual((await client.maintenance.status('n2')).errors, []);
  assert.equal((await fetch(`${origin('n2')}/health`)).status, 200);
  assert.match(await metrics('n2'), /^quorate_backup_failing 1$/m);
});

test('a member learns the age of another’s backup', { timeout: 60_000 }, async () => {
  await until('n2 reports an age', async () => /^quorate_backup_age_seconds \d/m.test(await metrics('n2')));
});
