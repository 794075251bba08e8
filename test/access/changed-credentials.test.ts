/** Servers whose NATS password changes while they run. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { program } from '../../cli/up/node-process.js';
import { startNatsServer } from '../process/support/nats-server.js';
import { freeUrls } from '../process/support/ports.js';
import { shortLivedFlags, withCluster } from '../process/support/with-cluster.js';
import { temporaryFile } from '../support/directories.js';
import { Program } from '../support/programs.js';
import { until } from '../support/until.js';
import { assertNoSecretIn, secret } from './people.js';

const accepting = (password: string) => ({
  config: `authorization { users: [{ user: node, password: ${password} }, { user: app, password: app }] }`,
});

test('a node, a gateway and a replica take a new password from their file', { timeout: 120_000 }, async (t) => {
  const [first, second] = [secret('first-password'), secret('second-password')];
  const file = temporaryFile('login.yaml', `nats-user: node\nnats-password: ${first}\n`);
  const nats = await startNatsServer(accepting(first));
  const options = { nodes: 1, servers: [nats.url], steadyLeader: true, flags: { 'config-file': file } };
  const cluster = await withCluster(options, t);
  t.after(() => nats.stop());
  const client = await cluster.connect({ user: 'app', password: 'app', timeoutMs: 30_000 });
  const urls = await freeUrls(2);
  const commands = [['gateway'], ['replica', '--name=r1', '--prefix=k', `--data-dir=${cluster.dataDirectory('r1')}`]];
  const starts = commands.map((words, index) => {
    const flags = [`--servers=${nats.url}`, '--cluster-name=test', `--listen-client-urls=${urls[index]}`];
    const all = [...shortLivedFlags, program, ...words, ...flags, `--config-file=${file}`];
    const started = new Program(process.execPath, all);
    cluster.beforeStop(() => started.stop());
    return started.printed(/^ready: /, 'stdout');
  });
  await Promise.all(starts);

  writeFileSync(file, 'nats-user: node\n');
  process.kill(cluster.pid('n1'), 'SIGHUP');
  await cluster.logged('n1', /--nats-password is missing.*cannot reload the NATS credentials/);
  writeFileSync(file, `nats-user: node\nnats-password: ${second}\n`);
  await nats.reload(accepting(second));

  await client.kv.put('k', 'after the change');
  const body = JSON.stringify({ key: btoa('k'), value: btoa('v') });
  const takesPut = async (url: string) => (await fetch(`${url}/v3/kv/put`, { method: 'POST', body })).ok;
  for (const url of urls) await until(`${url} takes a put`, () => takesPut(url));
  assert.match(cluster.output('n1'), /NATS credentials reloaded/);
  assertNoSecretIn(cluster.output('n1'));
});
