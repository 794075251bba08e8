/** The recipe of docs/access.md, block by block as it is printed, and then its way back in. */
import assert from 'node:assert/strict';
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { endChild } from '../../deploy/process-control.js';
import { findNatsServer } from '../../deploy/nats-program.js';
import { freePorts } from '../../deploy/up/nats-server.js';
import { whatIsMissing } from '../interop/etcd-process.js';
import { makeRealDirectory } from '../process/support/real-directory.js';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const [natsPort, etcdPort] = await freePorts(2);
const document = readFileSync(join(root, 'docs/access.md'), 'utf8')
  .replaceAll(':4222', `:${natsPort}`)
  .replaceAll(':2379', `:${etcdPort}`);
const blocks = (language: string): string[] =>
  [...document.matchAll(/^```(\w+)\n([^]*?)^```$/gm)].flatMap(([, name, text = '']) =>
    name === language ? [text] : [],
  );

test('three services share a cluster', { skip: whatIsMissing(), timeout: 240_000 }, async (t) => {
  const cwd = makeRealDirectory('quorate-recipe-');
  const PATH = [join(root, 'deploy/bin'), dirname(findNatsServer().path), process.env['PATH']].join(':');
  const options = { cwd, env: { PATH, HOME: cwd } };
  const children: ChildProcess[] = [];
  t.after(async () => {
    for (const child of children.reverse()) await endChild(child, 30_000);
    rmSync(cwd, { recursive: true, force: true });
  });
  const shell = (script: string) => promisify(execFile)('bash', ['-ec', script], options);
  const inShell = (script: string) => shell(`. ./secrets.env\n${script}`);
  const start = (line: string, ready: RegExp): Promise<void> =>
    new Promise((resolve, reject) => {
      const child = spawn('bash', ['-ec', `. ./secrets.env; exec env ${line.trim()} 2>&1`], options);
      children.push(child);
      let output = '';
      child.stdout.on('data', (text: Buffer) => ready.test((output += text.toString())) && resolve());
      child.once('close', () => reject(new Error(output)));
    });
  const [secrets = '', nats = '', up = '', users = '', stock = '', check = '', , wayBack = ''] = blocks('sh');

  await shell(secrets);
  writeFileSync(join(cwd, 'nats.conf'), blocks('conf')[0] ?? '');
  await start(nats, /Server is ready/);
  await start(up, /^ready: /m);
  const enabled = await inShell(users);
  assert.match(enabled.stdout, /Authentication Enabled\n$/);
  assert.equal(enabled.stderr, 'Users with the role root, who may do everything: root\n');
  assert.equal((await inShell(stock)).stdout, 'OK\nrefused\n');
  writeFileSync(join(cwd, 'services.mjs'), blocks('ts')[0] ?? '');
  const services = await inShell(`program=$(cat services.mjs); cd '${root}'; node --input-type=module -e "$program"`);
  assert.equal(services.stdout, 'etcdserver: permission denied\n');
  const asAdmin = (script: string) => inShell(`${users.match(/^export .*\n/gm)?.join('')}${script}`);
  const keys = '/billing/1\n\n/orders/1\n\n/stock/apples\n\n';
  assert.equal((await asAdmin(check)).stdout, keys);

  const asBilling =
    'QUORATECTL_NATS_PASSWORD=$NATS_BILLING_PASSWORD quoratectl --nats-user billing --as-nats-user billing';
  const billing = await inShell(`${asBilling} --servers 127.0.0.1:${natsPort} get /billing/1`);
  assert.equal(billing.stdout, '/billing/1\npaid\n');

  await assert.rejects(
    asAdmin(
      `openssl rand -hex 32 > other.key; printf 'a\\na\\n' | quoratectl user passwd root --peer-key-file other.key`,
    ),
    /other.key is not the members' --peer-key-file/,
  );
  // As an editor on Windows saves it.
  const key = join(cwd, 'data/peer.key');
  writeFileSync(key, `\uFEFF${readFileSync(key, 'utf8').trim()}\r\n`);
  const changed = await asAdmin(`printf 'new one\\nnew one\\n' | QUORATECTL_PASSWORD=lost ${wayBack}`);
  assert.match(changed.stdout, /Password updated\n$/);
  await assert.rejects(asAdmin(check), { code: 2, stderr: /authentication failed/ });
  assert.equal((await asAdmin(`QUORATECTL_PASSWORD='new one' ${check}`)).stdout, keys);
});
