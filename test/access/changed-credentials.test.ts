/** Servers whose NATS password changes while they run. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { program } from '../../cli/up/node-process.js';
import { pause } from '../../server/process/clock.js';
import { endChild } from '../../server/process/process-control.js';
import { startNatsServer } from '../process/support/nats-server.js';
import { freePorts } from '../process/support/ports.js';
import { makeRealDirectory } from '../process/support/real-directory.js';
import { shortLivedFlags, withCluster } from '../process/support/with-cluster.js';
import { assertNoSecretIn, secret } from './people.js';

const accepting = (password: string) => ({
  config: `authorization { users: [{ user: node, password: ${password} }, { user: app, password: app }] }`,
});

test('a node, a gateway and a replica take a new password from their file', { timeout: 120_000 }, async (t) => {
  const [first, second] = [secret('first-password'), secret('second-password')];
  const directory = makeRealDirectory('quorate-access-');
  t.after(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'login.yaml');
  writeFileSync(file, `nats-user: node\nnats-password: ${first}\n`);
  const nats = await startNatsServer(accepting(first));
  const options = { nodes: 1, servers: [nats.url], steadyLeader: true, flags: { 'config-file': file } };
  const cluster = await withCluster(options, t);
  t.after(() => nats.stop());
  const client = await cluster.connect({ user: 'app', password: 'app', timeoutMs: 30_000 });
  const urls = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const commands = [['gateway'], ['replica', '--name=r1', '--prefix=k', `--data-dir=${cluster.dataDirectory('r1')}`]];
  const starts = commands.map((words, index) => {
    const flags = [`--servers=${nats.url}`, '--cluster-name=test', `--listen-client-urls=${urls[index]}`];
    const all = [...shortLivedFlags, program, ...words, ...flags, `--config-file=${file}`];
    const child = spawn(process.execPath, all, { stdio: ['ignore', 'pipe', 'ignore'] });
    cluster.beforeStop(() => endChild(child, 5_000));
    return once(child.stdout, 'data');
  });
  await Promise.all(starts);

  writeFileSync(file, 'nats-user: node\n');
  process.kill(cluster.pid('n1'), 'SIGHUP');
  await cluster.logged('n1', /--nats-password is missing.*cannot reload the NATS credentials/);
  writeFileSync(file, `nats-user: node\nnats-password: ${second}\n`);
  await nats.reload(accepting(second));

  await client.kv.put('k', 'after the change');
  const body = JSON.stringify({ key: btoa('k'), value: btoa('v') });
  for (const url of urls) while (!(await fetch(`${url}/v3/kv/put`, { method: 'POST', body })).ok) await pause(50);
  assert.match(cluster.output('n1'), /NATS credentials reloaded/);
  assertNoSecretIn(cluster.output('n1'));
});
