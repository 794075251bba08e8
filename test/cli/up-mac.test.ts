/** What differs on a Mac. The platform is faked, in this process and in all that it starts. */
import '../process/support/fake-mac.js';
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { createServer, Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { after, test } from 'node:test';
import { promisify } from 'node:util';
import { program } from '../../cli/up/node-process.js';
import { problemOf } from '../../server/process/free-ports.js';
import { endChild } from '../../server/process/process-control.js';
import { loadRocksdb } from '../../server/serve/rocksdb-package.js';
import { isInUse, SocketLock } from '../../store/engine/directory-lock.js';
import { RocksEngineFactory } from '../../store/engine/rocks-factory.js';
import { freePorts } from '../process/support/ports.js';
import { followUp } from './up-process.js';

const root = mkdtempSync(join(tmpdir(), 'quorate-mac-'));
after(() => rmSync(root, { recursive: true }));

/** Too long for a socket's address. */
function deepDirectory(name: string): string {
  const path = join(root, name, 'Library/Mobile Documents/com~apple~CloudDocs/Café'.padEnd(110, 'x'));
  mkdirSync(path, { recursive: true });
  return path;
}

const fakeMac = new URL('../process/support/fake-mac.js', import.meta.url).href;
const env = { ...process.env, NODE_OPTIONS: `--import=${fakeMac}`, TMPDIR: deepDirectory('tmp') };

test('up serves in a deep directory with 256 open files, keeps a second up out, and survives a kill', async (t) => {
  assert.deepEqual([process.platform, existsSync('/proc/self')], ['darwin', false]);
  const cwd = deepDirectory('clone');
  const [port] = await freePorts(3);
  const start = () => {
    const words = [process.execPath, program, 'up', `--nats-port=${port}`];
    const child = spawn('/bin/sh', ['-c', 'ulimit -n 256 && exec "$@"', 'sh', ...words], { cwd, env });
    t.after(() => endChild(child, 30_000));
    return followUp(child);
  };
  const ctl = async (...words: readonly string[]) => {
    const all = ['deploy/bin/quoratectl', `--servers=nats://127.0.0.1:${port}`, ...words];
    return (await promisify(execFile)(process.execPath, all, { env })).stdout;
  };

  const first = start();
  await first.line(/ready: cluster/);
  assert.equal(await ctl('put', 'k', 'v'), 'OK\n');
  await start().line(/is in use by another quorate up/);
  first.child.kill('SIGKILL');
  await once(first.child, 'exit');
  await start().line(/ready: cluster/);
  assert.equal(await ctl('get', 'k'), 'k\nv\n');
});

test('[safety] a deep directory has one holder, by whichever path, and a killed holder frees it', async (t) => {
  const directory = deepDirectory('lock');
  const holding = `const { SocketLock } = await import(process.argv[1]);
    await new SocketLock(process.argv[2]).acquire();
    console.log('held');
    process.stdin.resume();`;
  const module = new URL('../../store/engine/directory-lock.js', import.meta.url).href;
  // The holder sees the real platform.
  const holder = spawn(process.execPath, ['--input-type=module', '-e', holding, module, directory]);
  t.after(() => holder.kill('SIGKILL'));
  await once(holder.stdout, 'data');
  for (const path of [directory, relative('.', directory)]) {
    assert.equal(await isInUse(path), true);
    await assert.rejects(new SocketLock(path).acquire(), /in use by another process/);
  }
  holder.kill('SIGKILL');
  await once(holder, 'exit');

  const lock = new SocketLock(directory);
  await lock.acquire();
  await assert.rejects(new SocketLock(directory).acquire(), /in use by another process/);
  await lock.release();
  assert.deepEqual(readdirSync(directory), []);
});

test("[safety] a synced write to RocksDB waits for a sync by Node.js, which flushes the drive's cache", async (t) => {
  const engine = await new RocksEngineFactory(deepDirectory('engine'), await loadRocksdb()).open('store');
  t.after(() => engine.close());
  const handle = await open(root);
  await handle.close();
  const { mock } = t.mock.method(Object.getPrototypeOf(handle) as FileHandle, 'sync');
  mock.mockImplementationOnce(() => Promise.reject(new Error('the drive has failed')));
  const batch = [{ type: 'put', key: Buffer.from('k'), value: Buffer.from('v') }] as const;
  await engine.write(batch, false);
  await assert.rejects(engine.write(batch, true), /the drive has failed/);
  await engine.write(batch, true);
});

test('a port that another program listens on is in use, although it can be bound', async (t) => {
  const [port = 0, free = 0] = await freePorts(2);
  const other = createServer((socket) => socket.destroy()).listen(port, '127.0.0.1');
  t.after(() => other.close());
  await once(other, 'listening');
  t.mock.method(Server.prototype, 'listen', (_port: number, _host: string, bound: () => void) => bound());
  assert.equal((await problemOf(port))?.code, 'EADDRINUSE');
  assert.equal(await problemOf(free), undefined);
});
