/** A variable that is nearly one of ours stops a program. Those of other programs and of Kubernetes do not. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { commands } from '../../cli/commands.js';
import { misspelledEtcdVariables } from '../../cli/quorate-etcd/settings.js';
import { environmentName } from '../../server/config/config.js';
import { VARIABLES } from '../../server/config/variable-names.js';
import { ofKubernetes } from '../server/config/service-variables.js';
import { temporaryDirectory } from '../support/directories.js';
import { Program, quorate, quoratectl, quoratePath, run } from '../support/programs.js';

test("the list of variables has every command's", async () => {
  for (const { load } of Object.values(commands))
    for (const flag of Object.keys((await load()).options)) assert.ok(VARIABLES.includes(environmentName(flag)), flag);
});

test("quorate-etcd refuses slips of etcd's variables, but not the variables of images", () => {
  const ofImages = { ETCD_VERSION: '3', ETCD_UNSUPPORTED_ARCH: 'arm', ETCD_CONF_FILE: 'a', ETCD_ENDPOINTS: 'a' };
  assert.deepEqual(misspelledEtcdVariables({ ...ofImages, ...ofKubernetes, ETCD_NAME: 'a' }), []);
  assert.deepEqual(misspelledEtcdVariables({ ETCD_CLIENT_CERTS_AUTH: 'true' }), [
    'unknown environment variable ETCD_CLIENT_CERTS_AUTH; did you mean ETCD_CLIENT_CERT_AUTH?',
  ]);
});

test('each program stops before it does anything, unless a flag allows the variable', async () => {
  const cwd = temporaryDirectory();
  const env = { QUORATE_CLUSTERNAME: 'secret', QUORATE_SERVERS: '127.0.0.1:1' };
  const results = await Promise.all([
    quorate(['init', 'prod', '--initial-members=n1'], { cwd, env }),
    run(`${quoratePath}-etcd`, ['--listen-client-urls=http://127.0.0.1:0'], { cwd, env }),
    quoratectl(['version'], { env }),
  ]);
  for (const { stderr } of results)
    assert.match(stderr, /QUORATE_CLUSTERNAME; did you mean QUORATE(CTL)?_CLUSTER_NAME\?\n/);
  assert.deepEqual(
    results.map(({ code }) => code),
    [2, 2, 128],
  );
  const allowed = await Promise.all([
    quorate(['init', '--allow-unknown-variables', 'prod', '--initial-members=n1'], { cwd, env }),
    quoratectl(['version', '--allow-unknown-variables'], { env }),
    quoratectl(['version'], { env: { ...ofKubernetes, QUORATE_DATA_DIR: 'a', QUORATECTL_WATCH_KEY: 'k' } }),
  ]);
  for (const { code, stderr } of allowed) assert.equal(code, 0, stderr);
});

test("Kubernetes' QUORATE_PORT is not read as --port", async (t) => {
  const server = new Program(process.execPath, [quoratePath, 'test-server'], { env: ofKubernetes });
  t.after(() => server.stop());
  await server.printed(/http:\/\/127\.0\.0\.1:\d+/);
});
