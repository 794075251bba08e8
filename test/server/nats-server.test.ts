/** The NATS servers of `quorate up`: starting them, stopping leftover ones, and ports that are in use. */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, test } from 'node:test';
import { connect } from 'nats';
import { ConfigError } from '../../server/config/config.js';
import { startNatsServers } from '../../cli/up/nats-server.js';
import { freePorts } from '../process/support/ports.js';
import type { NatsServer } from '../../cli/up/nats-server.js';
import { endChild, endProcess, isAlive } from '../../server/process/process-control.js';
import { temporaryDirectory } from '../support/directories.js';
import { withListener } from '../support/listener.js';

const timeout_ms = 5_000;
let directory = '';
let started: NatsServer[] = [];

beforeEach(() => {
  directory = temporaryDirectory();
  started = [];
});
afterEach(async () => {
  await Promise.all(started.map((server) => endChild(server.process, timeout_ms)));
});

async function start(count: number, port: number, request_bytes_max?: number): Promise<readonly NatsServer[]> {
  const servers = await startNatsServers(directory, count, port, request_bytes_max);
  started.push(...servers);
  return servers;
}

test('a server listens on the given port, and accepts messages of the largest request size', async () => {
  const [port = 0] = await freePorts(1);
  const [server] = await start(1, port);
  assert.equal(server?.url, `nats://127.0.0.1:${port}`);
  const connection = await connect({ servers: server.url });
  assert.equal(connection.info?.max_payload, 4 * 1024 * 1024);
  await connection.close();
});

test('special characters in a folder’s name are quoted in the configuration and the start command', async () => {
  const [port = 0] = await freePorts(1);
  const folder = join(directory, 'a"b\\n \'$HOME\b\u0085é\nport: 1');
  started.push(...(await startNatsServers(folder, 1, port)));
  assert.ok(existsSync(join(folder, 'nats-1.log')));
  assert.equal(spawnSync('sh', ['-c', `${started[0]?.command} -t`]).status, 0);
});

test('a higher request limit raises the server’s max_payload', async () => {
  const [port = 0] = await freePorts(1);
  const [server] = await start(1, port, 10 * 1024 * 1024);
  const connection = await connect({ servers: server?.url ?? '' });
  assert.equal(connection.info?.max_payload, 11 * 1024 * 1024);
  await connection.close();
});

test('three servers form a cluster: a message published at one is received at another', async () => {
  const [port = 0] = await freePorts(3);
  const servers = await start(3, port);
  assert.deepEqual(
    servers.map((server) => server.name),
    ['nats-1', 'nats-2', 'nats-3'],
  );
  const [speaker, listener] = await Promise.all([
    connect({ servers: servers[0]?.url ?? '' }),
    connect({ servers: servers[2]?.url ?? '' }),
  ]);
  const subscription = listener.subscribe('greeting', { max: 1 });
  await listener.flush();
  // The servers take a while to find each other, so the message is repeated until it arrives.
  const repeated = setInterval(() => speaker.publish('greeting', 'hello'), 20);
  for await (const message of subscription) assert.equal(message.string(), 'hello');
  clearInterval(repeated);
  await Promise.all([speaker.close(), listener.close()]);
});

test('a port that is in use is reported with its flag and a remedy', async (t) => {
  const { port } = await withListener(t);
  await assert.rejects(
    start(1, port),
    (error) =>
      error instanceof ConfigError && /--nats-port: port \d+ .* is in use: .*--servers nats:/.test(error.message),
  );
});

test('a server that a killed `up` left in the same directory is stopped before the new one starts', async () => {
  const [port = 0] = await freePorts(1);
  await start(1, port);
  const left = Number(readFileSync(join(directory, 'nats-1.pid'), 'utf8'));
  await start(1, port);
  assert.notEqual(Number(readFileSync(join(directory, 'nats-1.pid'), 'utf8')), left);
  assert.equal(isAlive(left), false);
});

test('endProcess kills a frozen server and waits for it, and accepts one that has already exited', async () => {
  const [port = 0] = await freePorts(1);
  const pid = (await start(1, port))[0]?.process.pid ?? NaN;
  process.kill(pid, 'SIGSTOP');
  await endProcess(pid, 0);
  assert.equal(isAlive(pid), false);
  await endProcess(pid, 0);
});

test('an exited process counts as dead even if it is not reaped', { skip: process.platform !== 'linux' }, async (t) => {
  // Node.js reaps only the children that it has started itself, and this one is inherited from the shell.
  const script = `sleep 60 & exec "$0" -e "console.log('$!'); setInterval(() => {}, 1000)"`;
  const parent = spawn('/bin/sh', ['-c', script, process.execPath], { stdio: ['ignore', 'pipe', 'ignore'] });
  t.after(() => parent.kill('SIGKILL'));
  const pid = Number(await once(parent.stdout, 'data'));
  assert.equal(isAlive(pid), true);
  await endProcess(pid, timeout_ms);
  assert.equal(isAlive(pid), false);
  assert.ok(existsSync(`/proc/${pid}`), 'it has not been reaped');
});
