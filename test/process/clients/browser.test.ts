/** The packed client in Chromium: bundled by Vite without settings, over a websocket to a real server and nodes. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import type { Browser, Page } from 'playwright-core';
import { build, createLogger, type Rolldown } from 'vite';
import { createMutex, openSession } from '../../../client/index.js';
import { freePorts } from '../support/ports.js';
import { skip, startBrowser } from '../support/browser.js';
import { plainEnvironment as env, run } from '../support/installing.js';
import { startNatsServer } from '../support/nats-server.js';
import { withCluster } from '../support/with-cluster.js';
import { directoryOnDisk } from '../../support/directories.js';

const GZIP_BYTES_MAX = 160_000;
const project = process.cwd();
const root = directoryOnDisk();
const [port] = await freePorts(1);
const server = await startNatsServer({ config: `websocket { listen: "127.0.0.1:${port}", no_tls: true }` });
const cluster = await withCluster({ nodes: 1, clusterName: 'quorate', servers: [server.url] });
after(() => server.stop());
await install();

/** Unpacks the package, and links the project's copies of the others: no registry is needed. */
async function install(): Promise<void> {
  const words = [join(project, 'deploy/client-package/pack.mjs'), '--silent', '--pack-destination', root];
  const tarball = (await run(process.execPath, words, { env })).stdout.trim();
  const folder = join(root, 'node_modules/quorate-client');
  mkdirSync(folder, { recursive: true });
  await run('tar', ['-xzf', join(root, tarball), '-C', folder, '--strip-components=1'], { env });
  const { dependencies } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as { dependencies: object };
  for (const name of [...Object.keys(dependencies), '@nats-io/nats-core']) {
    mkdirSync(dirname(join(root, 'node_modules', name)), { recursive: true });
    symlinkSync(join(project, 'node_modules', name), join(root, 'node_modules', name));
  }
  symlinkSync(project, join(root, 'node_modules/quorate'));
}

async function bundle(source: string): Promise<{ code: string; warnings: string[] }> {
  const input = join(root, 'main.js');
  writeFileSync(input, source);
  const warnings: string[] = [];
  const warn = (text: string): void => void warnings.push(text);
  const customLogger = { ...createLogger('silent'), warn, warnOnce: warn };
  const options = { root, customLogger, build: { write: false, rolldownOptions: { input } } };
  const { output } = (await build({ ...options, configFile: false, logLevel: 'warn' })) as Rolldown.RolldownOutput;
  return { code: output[0].code, warnings };
}

const everything = (name: string): string => `import * as quorate from '${name}'; globalThis.quorate = quorate;`;
const withNats = `import { wsconnect } from '@nats-io/nats-core'; globalThis.wsconnect = wsconnect;`;

for (const name of ['quorate-client', 'quorate']) {
  test(`${name} bundles without a warning, and without the NATS client for Node.js`, async (t) => {
    const { code, warnings } = await bundle(everything(name));
    assert.deepEqual(warnings, []);
    assert.doesNotMatch(code, /browser-external|["'`]node:|nats\.js/);
    const bytes = gzipSync(code).length;
    t.diagnostic(`${Buffer.byteLength(code)} bytes minified, ${bytes} with gzip`);
    assert.ok(bytes <= GZIP_BYTES_MAX, `${bytes} bytes`);
  });
}

describe('in Chromium', { skip }, () => {
  const site = createServer((_, response) => response.setHeader('content-type', 'text/html').end('<!doctype html>'));
  const thrown: Error[] = [];
  let browser: Browser;
  let page: Page;
  const inPage = (body: string): Promise<unknown> => page.evaluate(`(async () => { ${body} })()`);
  before(async () => {
    const { code, warnings } = await bundle(everything('quorate-client') + withNats);
    assert.deepEqual(warnings, []);
    await once(site.listen(0, '127.0.0.1'), 'listening');
    browser = await startBrowser();
    page = await browser.newPage();
    page.on('pageerror', (error) => thrown.push(error));
    await page.goto(`http://127.0.0.1:${(site.address() as AddressInfo).port}/`);
    await page.addScriptTag({ content: code, type: 'module' });
    await page.waitForFunction('globalThis.wsconnect !== undefined');
    await inPage(`
      const nats = await wsconnect({ servers: 'ws://127.0.0.1:${port}' });
      globalThis.client = await quorate.connect({ nats, timeoutMs: 30000 });`);
  });
  after(async () => {
    await browser?.close();
    site.close();
    assert.deepEqual(thrown, []);
  });

  test('without a connection, connect says what to pass', async () => {
    await assert.rejects(inPage(`await quorate.connect({ servers: '${server.url}' })`), /pass a websocket connection/);
  });

  test('puts and watches, also values that travel in pieces', async () => {
    const outside = await cluster.connect();
    const large = randomBytes(600_000).toString('hex');
    await inPage(`
      const watcher = client.text.watch('in');
      await watcher.created;
      globalThis.events = watcher[Symbol.asyncIterator]();`);
    for (const value of ['grüß dich', large]) {
      await outside.kv.put('in', value);
      await inPage(`await client.kv.put('out', (await events.next()).value.value)`);
      assert.ok((await outside.text.get('out')) === value);
    }
  });

  test('holds a lock against another process, until it unlocks', async () => {
    const mutex = createMutex(await openSession(await cluster.connect()), 'lock');
    await inPage(`
      globalThis.mutex = quorate.createMutex(await quorate.openSession(client), 'lock');
      await mutex.lock();`);
    await assert.rejects(mutex.tryLock(), /Locked by another session/);
    const locked = mutex.lock();
    await inPage('await mutex.unlock()');
    await locked;
  });

  test('where no timer runs, calls are still sent, and a session is not alive beyond its TTL', async () => {
    const seen = await inPage(`
      const session = await quorate.openSession(client, { ttlMs: 60000 });
      globalThis.setTimeout = () => 0;
      await client.kv.get('out', { countOnly: true });
      const before = session.alive;
      // As after the device has slept: only the wall clock has moved.
      const now = Date.now;
      Date.now = () => now() + 60001;
      return [before, session.alive];`);
    assert.deepEqual(seen, [true, false]);
  });
});
