/** A node survives running out of file descriptors, and no listener can use them all up. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { OwnNodes } from '../own-nats/nodes.js';
import { until } from '../../support/until.js';

const skip = spawnSync('prlimit', ['--version']).error !== undefined && 'no prlimit on PATH';
const DESCRIPTORS = 256;

async function limitedNode(t: TestContext) {
  const nodes = new OwnNodes(t);
  const metrics = `http://127.0.0.1:${await nodes.port()}`;
  const node = await nodes.add('n1', {
    'listen-metrics-urls': metrics,
    'limits-file': nodes.file('limits.yaml', 'prefixes: {}'),
    'backup-dir': join(nodes.directory, 'backups'),
    'bcrypt-cost': '4',
  });
  node.prefix = ['prlimit', `--nofile=${DESCRIPTORS}`];
  await node.launch().ready();
  const allow = (count: number) => execFileSync('prlimit', [`--pid=${node.pid()}`, `--nofile=${count}:`]);
  return { nodes, node, metrics, allow, client: await nodes.connect(node) };
}

test('a node without free descriptors keeps serving, and restarts its NATS server later', { skip }, async (t) => {
  const { nodes, node, allow, client } = await limitedNode(t);
  await client.kv.put('key', 'before');
  allow(0);
  await client.kv.put('key', 'during');
  await assert.rejects(client.auth.userAdd('during', 'password'), /EMFILE/);
  nodes.file('limits.yaml', 'prefixes: { /a/: { keys: 1 } }');
  await node.logged(/keeping the previous rules.*EMFILE/);
  process.kill(node.serverPid(), 'SIGKILL');
  await node.logged(/(restarting it[^\n]*EMFILE.*){6}/s);
  allow(DESCRIPTORS);
  await client.kv.put('key', 'after');
  await client.auth.userAdd('after', 'password');
  await node.logged(/limits file loaded.*limits file loaded/s);
  assert.equal(await node.stop(), 0);
});

test('leaked connections are capped, so the node still serves puts and health probes', { skip }, async (t) => {
  const { node, metrics, client } = await limitedNode(t);
  for (const [url, kept] of [
    [metrics, DESCRIPTORS / 8],
    [node.access().url, (DESCRIPTORS * 3) / 8],
  ] as const) {
    const sockets = Array.from({ length: DESCRIPTORS }, () => connect(Number(new URL(url).port), '127.0.0.1'));
    for (const socket of sockets) socket.on('error', () => undefined).resume();
    await until('the surplus is closed', () => sockets.filter(({ closed }) => !closed).length <= kept);
    assert.equal((await fetch(`${metrics}/livez`)).status, 200);
    await client.kv.put('key', url);
    await Promise.all(sockets.filter(({ closed }) => !closed).map((socket) => once(socket.destroy(), 'close')));
  }
  await node.logged(/too many NATS client connections/);
});
