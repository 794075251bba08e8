/** The programs of docs/other-languages.md print what the page says. */
import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { blocks } from '../../examples/blocks.js';
import { withCluster } from '../../process/support/with-cluster.js';
import { goEnvironment, hasGoPackage } from '../go-program.js';

const root = fileURLToPath(new URL('../../../../', import.meta.url));
const page = readFileSync(join(root, 'docs', 'other-languages.md'), 'utf8');
const env = { ...goEnvironment, PYTHONPATH: join(root, '.cache', 'python') };
const cluster = await withCluster({ nodes: 1, clusterName: 'quorate', steadyLeader: true });

async function check(language: string, file: string, program: string, ...args: string[]): Promise<void> {
  const [source = ''] = blocks(page, language);
  const address = 'nats://127.0.0.1:4222';
  assert.ok(source.includes(address));
  writeFileSync(join(cluster.directory, file), source.replace(address, cluster.servers.join()));
  const { stdout } = await promisify(execFile)(program, [...args, file], { cwd: cluster.directory, env });
  assert.equal(stdout, blocks(page, 'text')[0]);
}

const lacksPython = spawnSync('python3', ['-c', 'import nats.aio'], { env }).status !== 0;
test('Python', { skip: lacksPython && "Python's NATS client is not installed here (nats-py)" }, () =>
  check('python', 'example.py', 'python3'),
);

const lacksGo = !hasGoPackage('github.com/nats-io/nats.go') || spawnSync('go', ['version']).status !== 0;
test('Go', { skip: lacksGo && "Go's NATS client is not installed here (golang-github-nats-io-go-nats-dev)" }, () =>
  check('go', 'example.go', 'go', 'run'),
);
