/** Starts the test of the page to production in namespaces, where it can change /etc and /var. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { findNatsServer } from '../../server/nats-server/program.js';
import { outputOf, Program } from '../support/programs.js';
import { tasks } from './operating-page.js';
import { page } from './production-page.js';
import { leftToNightly } from '../size.js';

const env = { ...process.env, PATH: `${process.env.PATH ?? ''}:/usr/sbin:/sbin`, NODE_TEST_CONTEXT: undefined };
const trial = [
  'ip link add name hub type bridge',
  'ip link add name a type veth peer name b',
  'command -v nsenter && command -v useradd && command -v pgrep',
  'mount --bind /tmp /var',
].join(' && ');
const namespaces = ['--net', '--mount', '--pid', '--fork', '--mount-proc', '--kill-child'];
const skip = spawnSync('unshare', [...namespaces, 'sh', '-c', trial], { env }).status !== 0 && 'no network namespaces';

test('the page has at most eight different commands', () => {
  const lines = Object.values(page).flatMap((step) => step.trim().split('\n'));
  const commands = new Set(lines.map((line) => (line.startsWith('scp ') ? 'scp' : line)));
  assert.ok(commands.size <= 8, [...commands].join('\n'));
});

async function runInNamespaces(file: string): Promise<void> {
  const inside = fileURLToPath(new URL(file, import.meta.url));
  const words = [...namespaces, process.execPath, '--test-reporter=spec', inside];
  await outputOf(new Program('unshare', words, { env }).ended);
}

test('docs/running.md leads to production on three hosts', { skip }, () => runInNamespaces('production-hosts.js'));

test('the nightly test of docs/operating.md names each task of the page', () => {
  const source = readFileSync('test/deploy/operating-hosts.ts', 'utf8');
  const unnamed = [...tasks.keys()].filter((heading) => !source.includes(heading));
  assert.deepEqual(unnamed, []);
});

/** If a reload of such a server disconnects a client, the other servers never learn that it has subscribed again. */
const isOldNats = findNatsServer().version.localeCompare('2.9.17', 'en', { numeric: true }) < 0;
const skipReloads = skip || leftToNightly || (isOldNats && 'needs NATS 2.9.17');

test('the tasks of docs/operating.md fail no call of a running application', { skip: skipReloads }, () =>
  runInNamespaces('operating-hosts.js'),
);
