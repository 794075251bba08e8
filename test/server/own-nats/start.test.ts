/** How a node handles its own NATS server when that cannot start, is down, or is left over from an earlier run. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { exitCodes } from '../../../server/errors/exit-codes.js';
import { findNatsServer } from '../../../server/nats-server/program.js';
import { endChild, hasEnded } from '../../../server/process/process-control.js';
import { greets } from '../../../cli/up/nats-server.js';
import { until } from '../../support/until.js';
import { isRunning, OwnNodes, startAll } from './nodes.js';

const { path: nats } = findNatsServer();

test('a node guards its directory and port, is unready without NATS, and exits if NATS keeps failing', async (t) => {
  const nodes = new OwnNodes(t);
  const broken = `${nodes.directory}/broken`;
  const script = `#!/bin/sh\n[ -e '${broken}' ] && { echo 'out of order' >&2; exit 7; }\nexec '${nats}' "$@"\n`;
  const pages = `http://127.0.0.1:${await nodes.port()}`;
  const n1 = await nodes.add('n1', {
    'nats-server-path': nodes.file('nats-server', script, 0o700),
    'listen-metrics-urls': pages,
  });
  await startAll(n1);
  const server = n1.serverPid();

  const [twin, rival] = [await nodes.add('n1', { 'data-dir': n1.directory }), await nodes.add('n2')];
  await Promise.all([
    twin.launch().logged(/^quorate serve: --data-dir: .* is in use by another process.*\n$/m),
    rival
      .launch({ 'listen-peer-urls': n1.url })
      .logged(/^quorate serve: --listen-peer-urls: .* address already in use/m),
  ]);
  for (const node of [twin, rival]) assert.equal(await node.exitCode(), exitCodes.badConfiguration);
  assert.ok(isRunning(server), 'a second start takes no running server for one that was left behind');

  const readiness = async () => (await fetch(`${pages}/readyz?verbose`)).text();
  writeFileSync(broken, '');
  process.kill(server, 'SIGKILL');
  await until('it is not ready', async () => (await readiness()).includes('[-]nats_connected'));
  rmSync(broken);
  await until('it is ready again', async () => !(await readiness()).includes('[-]'));

  writeFileSync(broken, '');
  process.kill(n1.serverPid(), 'SIGKILL');
  await n1.logged(/the NATS server failed to start 5 times in a row \(exit code 7\).*out of order/s);
  assert.equal(await n1.exitCode(), exitCodes.failed);
});

for (const flag of ['listen-client-urls', 'listen-metrics-urls']) {
  test(`the NATS server does not draw the port of --${flag}`, async (t) => {
    const nodes = new OwnNodes(t);
    const port = await nodes.port();
    // The server's three ports are first drawn so that they end with the node's port.
    const unlucky = `import crypto from 'node:crypto';
      import { syncBuiltinESMExports } from 'node:module';
      const { randomInt } = crypto;
      const draws = [${port - 2}];
      crypto.randomInt = (from, to) => (from === 20_000 && draws.shift()) || randomInt(from, to);
      syncBuiltinESMExports();`;
    const n1 = await nodes.add('n1', { [flag]: `http://127.0.0.1:${port}` });
    n1.prefix = ['env', `NODE_OPTIONS=--import=${nodes.file('unlucky.mjs', unlucky)}`];
    await startAll(n1);
    assert.equal((await fetch(`http://127.0.0.1:${port}/health`)).status, 200);
  });
}

test('a start kills a leftover NATS server, but not another process that now has its pid', async (t) => {
  const nodes = new OwnNodes(t);
  const n1 = await nodes.add('n1');
  await startAll(n1);
  await n1.stop('SIGKILL');

  const leftover = spawn(nats, ['-c', n1.files.config], { stdio: 'ignore' });
  const bystander = spawn(nats, ['-a', '127.0.0.1', '-p', String(await nodes.port())], { stdio: 'ignore' });
  t.after(() => Promise.all([leftover, bystander].map((child) => endChild(child, 1_000))));
  await until('it listens', () => greets(Number(new URL(n1.access().direct_url ?? '').port)));
  leftover.kill('SIGSTOP');
  writeFileSync(n1.files.pid, String(leftover.pid));
  await Promise.all([startAll(n1), once(leftover, 'exit')]);
  await n1.stop();

  writeFileSync(n1.files.pid, String(bystander.pid));
  await startAll(n1);
  assert.ok(!hasEnded(bystander));
});

test('a node that is killed right after it has launched its NATS server takes that server with it', async (t) => {
  const nodes = new OwnNodes(t);
  // A real server may also end because nobody reads its log.
  const quiet = `#!/bin/sh\n[ "$1" = -v ] && exec '${nats}' -v\nexec sleep 600\n`;
  const n1 = await nodes.add('n1', { 'nats-server-path': nodes.file('nats-server', quiet, 0o700) });
  const pidFile = `${nodes.directory}/launched`;
  const dying = `const processes = require('node:child_process');
    const { spawn } = processes;
    processes.spawn = (file, words, options) => {
      const child = spawn(file, words, options);
      if (!words.includes(${JSON.stringify(n1.files.config)})) return child;
      require('node:fs').writeFileSync(${JSON.stringify(pidFile)}, String(child.pid));
      process.kill(process.pid, 'SIGKILL');
    };
    require('node:module').syncBuiltinESMExports();`;
  n1.prefix = ['env', `NODE_OPTIONS=--require=${nodes.file('dying.cjs', dying)}`];
  assert.equal(await n1.launch().exitCode(), null);
  const server = Number(readFileSync(pidFile, 'utf8'));
  t.after(() => isRunning(server) && process.kill(server, 'SIGKILL'));
  await until('the server ends', () => !isRunning(server));
});

test('a node whose NATS server never starts exits with that server’s last output', async (t) => {
  const nodes = new OwnNodes(t);
  const script = `#!/bin/sh\n[ "$1" = -v ] && exec '${nats}' -v\necho 'out of order' >&2\nexit 7\n`;
  const n1 = await nodes.add('n1', { 'nats-server-path': nodes.file('nats-server', script, 0o700) });
  await n1.launch().logged(/node stopped by a fatal error.*5 times in a row \(exit code 7\): out of order/);
  assert.equal(await n1.exitCode(), exitCodes.failed);
});
