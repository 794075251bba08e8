/** After a start as root, the usual user is told which command makes the directory usable again. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, chownSync, mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { program } from '../../../cli/up/node-process.js';
import { findNatsServer } from '../../../server/nats-server/program.js';
import { shortLivedFlags, withCluster } from '../../process/support/with-cluster.js';
import { OwnNodes } from '../own-nats/nodes.js';
import { Program } from '../../support/programs.js';

const USER = 65_534;
const canRun = (...[command = '', ...words]: readonly string[]): boolean =>
  spawnSync(command, words, { uid: USER, gid: USER }).status === 0;
const skip =
  !(process.geteuid?.() === 0 && canRun(process.execPath, program, 'version') && canRun(findNatsServer().path, '-v')) &&
  'needs root, and programs that another user can run';

/** Runs the program as `uid`, and sends it `signal` once it is ready. */
async function run(uid: number, words: readonly string[], signal: NodeJS.Signals = 'SIGTERM') {
  const node = new Program(process.execPath, [...shortLivedFlags, program, ...words], { uid, gid: uid });
  await Promise.race([node.ended, node.printed(/^ready: /m)]);
  const { code } = await node.stop(signal);
  return { code, output: node.output };
}

/** A new data volume that belongs to the unprivileged user. */
function volume(t: TestContext) {
  const nodes = new OwnNodes(t);
  chmodSync(nodes.directory, 0o711);
  const directory = join(nodes.directory, 'data');
  mkdirSync(join(directory, 'lost+found'), { recursive: true, mode: 0o700 });
  chownSync(directory, USER, USER);
  return { nodes, directory };
}

async function followAdvice(words: readonly string[], signal: NodeJS.Signals): Promise<void> {
  assert.match((await run(0, words, signal)).output, /^ready: /m);
  const refused = await run(USER, words);
  const [, command] = /belongs to root, .* run: sudo (chown -R 65534:65534 [^"\n]+)/.exec(refused.output) ?? [];
  assert.ok(refused.code === 2 && command !== undefined, refused.output);
  assert.doesNotMatch(refused.output, /in use|\n +at /);
  execFileSync('sh', ['-c', command]);
  const again = await run(USER, words);
  assert.equal(again.code, 0, again.output);
}

test('after a run as root, a node advises a chown that works and spares unrelated files', { skip }, async (t) => {
  const { nodes, directory } = volume(t);
  writeFileSync(join(directory, 'notes.txt'), '');
  const peers = `https://127.0.0.1:${await nodes.port()}`;
  const words = ['serve', '--name=n1', `--data-dir=${directory}`, '--auto-peer-key', `--listen-peer-urls=${peers}`];
  await followAdvice(words, 'SIGKILL');
  await followAdvice(words, 'SIGTERM');
  assert.equal(statSync(join(directory, 'notes.txt')).uid, 0);
});

test('after a run as root, quorate up advises a chown that works', { skip }, async (t) => {
  const { nodes, directory } = volume(t);
  const words = ['up', '--nodes=1', `--data-dir=${directory}`, `--nats-port=${await nodes.port()}`];
  await followAdvice(words, 'SIGTERM');
  await followAdvice(words, 'SIGTERM');
});

test('after a run as root, a replica advises a chown, and reports a lock it cannot check', { skip }, async (t) => {
  const { servers, clusterName } = await withCluster({ nodes: 1 }, t);
  const { directory } = volume(t);
  const cluster = [`--servers=${servers.join()}`, `--cluster-name=${clusterName}`];
  const words = ['replica', '--name=r', `--data-dir=${directory}`, ...cluster];
  await followAdvice(words, 'SIGKILL');
  await run(0, words, 'SIGKILL');
  const lock = readdirSync(directory).find((name) => name.startsWith('lock.')) ?? '';
  chmodSync(join(directory, lock), 0o755);
  assert.match((await run(USER, words)).output, /cannot tell whether .* is in use.*lock\.\S+ belongs to root/);
});
