/** Writes from the page whose response is slow or lost, and the tasks and workflows that it retries. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import type { Browser, Page, Route } from 'playwright-core';
import { createMachine } from 'xstate';
import { createMutex, createTaskScheduler, createWorkflow, openSession } from '../../../client/index.js';
import { skip, startBrowser } from '../../process/support/browser.js';
import { type Inspecting, startInspect } from '../../process/support/inspecting.js';
import { withCluster } from '../../process/support/with-cluster.js';
import { takePicture } from '../pictures.js';

const cluster = await withCluster({ nodes: 1, steadyLeader: true });
const client = await cluster.connect({ timeoutMs: 60_000 });

describe('edits', { skip }, () => {
  let inspecting: Inspecting;
  let browser: Browser;
  let page: Page;

  const stored = async (key: string) => Buffer.from((await client.kv.get(key)).kvs[0]?.value ?? []).toString();
  const button = (name: string | RegExp) => page.getByRole('button', { name, exact: true });
  const inDialog = (name: string) => page.locator('dialog').getByRole('button', { name, exact: true });
  const shows = (text: string | RegExp) => page.getByText(text).first().waitFor();
  const visit = (key: string) => page.goto(`${inspecting.url}/#keys?key=${encodeURIComponent(key)}`);
  /** Resolves with the next such request, which waits for the test. */
  const hold = async (name: string) => {
    const { promise, resolve } = Promise.withResolvers<Route>();
    await page.route(`**/keys/${name}`, resolve, { times: 1 });
    return () => promise;
  };
  const loseResponse = (name: string) =>
    page.route(`**/keys/${name}`, (route) => route.fetch().then(() => route.abort()), { times: 1 });

  before(async () => {
    inspecting = await startInspect(cluster, ['--keys', 'edit']);
    browser = await startBrowser();
    page = await browser.newPage({ permissions: ['clipboard-read', 'clipboard-write'] });
    page.setDefaultTimeout(60_000);
  });

  after(async () => {
    await browser?.close();
    await inspecting?.stop();
  });

  test('nothing calls off a write that is under way, nor does a visit to another key', async () => {
    await client.kv.put('slow', 'old');
    await visit('slow');
    await button('Edit').click();
    await page.getByLabel('New value').fill('new');
    const save = await hold('put');
    await button('Save').click();
    await visit('other');
    await shows('does not currently exist');
    await visit('slow');
    await button('Saving…').waitFor();
    assert.equal(await button(/Discard|Cancel|Edit|Delete/).count(), 0);
    await (await save()).continue();
    await shows('Saved as revision');
    await page.locator('pre', { hasText: 'new' }).waitFor();

    const deletion = await hold('delete');
    await button('Delete').click();
    await inDialog('Delete').click();
    await page.keyboard.press('Escape');
    await page.keyboard.press('Escape');
    assert.deepEqual(await page.locator('dialog[open] button').allInnerTexts(), ['Writing…']);
    await (await deletion()).continue();
    await shows('Deleted at revision');
  });

  test('a save whose response is lost is unknown, and the next save goes on from it', async () => {
    await client.kv.put('lost', 'old');
    await visit('lost');
    await button('Edit').click();
    await page.getByLabel('New value').fill('one');
    await loseResponse('put');
    await button('Save').click();
    await shows('may have been saved');
    await page.getByLabel('New value').fill('two');
    await button('Save').click();
    await shows('Saved as revision');
    assert.equal(await stored('lost'), 'two');
  });

  test('the second click of a double click does not overwrite a change that the first has met', async () => {
    await button('Edit').click();
    await client.kv.put('lost', 'theirs');
    await button('Save').click();
    await button(/Overwrite/).dispatchEvent('click', { detail: 2 });
    await button('Cancel').click();
    assert.equal(await stored('lost'), 'theirs');
  });

  test('a compaction takes away the offer to restore', async () => {
    await button(/created old/).click();
    await button('Restore this revision').click();
    await client.kv.compact((await client.kv.get('lost')).header.revision);
    await shows('can no longer be restored');
    await inDialog('Close').click();
    await button('Restore this revision').waitFor({ state: 'detached' });
  });

  test('a copied value is pasted into a new key with its line ends', async () => {
    await client.kv.put('crlf', 'a\r\nb\r\n');
    await visit('crlf');
    await button('Copy').click();
    await shows('Copied');
    await button('New key').click();
    await page.getByLabel('Key', { exact: true }).fill('pasted');
    await page.getByLabel('New value').press('Control+V');
    await shows('Lines are saved with CRLF');
    await button('Save').click();
    await page.getByRole('heading', { name: 'pasted' }).waitFor();
    assert.equal(await stored('pasted'), 'a\r\nb\r\n');
  });

  test('deleting the key of a held lock warns that this frees it', async () => {
    await using session = await openSession(client, { ttlMs: 600_000 });
    await createMutex(session, 'deploy').lock();
    await visit(Buffer.from((await client.kv.get('deploy/', { prefix: true })).kvs[0]?.key ?? []).toString());
    await button('Delete').click();
    await shows(/holds “deploy” with this key. Deleting it frees the lock/);
    await inDialog('Cancel').click();
  });

  test('tasks are counted, and a failed one is retried only as it was seen', async () => {
    const tasks = createTaskScheduler(client, 'app/jobs');
    for (const name of ['a', 'b', 'late']) await tasks.schedule(name, null);
    for (const name of ['a', 'b']) await tasks.cancel(name);
    await page.getByRole('link', { name: 'Clients' }).click();
    await button('app/jobs').click();
    await shows('Overdue: 1 task, such as "late"');
    assert.deepEqual(await page.locator('.counts dd').allInnerTexts(), ['1', '0', '0', '0', '2']);
    await takePicture(page, 'clients-tasks.png');
    await button('Retry a').click();
    await tasks.retry('a');
    await tasks.cancel('a');
    await inDialog('Retry').click();
    await shows('Nothing was written');
    await inDialog('Close').click();
    await button('Retry b').click();
    await inDialog('Retry').click();
    await shows('Retried b.');
    await button('Retry b').waitFor({ state: 'detached' });
    assert.deepEqual([(await tasks.task('a'))?.state, (await tasks.task('b'))?.state], ['Failed', 'Scheduled']);
  });

  test('an instance that is set aside shows why, and goes on without its event', async (t) => {
    const broken = () => assert.fail('no such card');
    const states = { open: { on: { pay: { guard: broken }, ship: 'shipped' } }, shipped: {} };
    const orders = createWorkflow(client, 'orders', createMachine({ initial: 'open', states }));
    const stop = new AbortController();
    const working = orders.work({ signal: stop.signal, ttlMs: 600_000, onError: () => undefined });
    t.after(() => (stop.abort(), working));
    await orders.start('17');
    for (const type of ['pay', 'ship']) await orders.send('17', { type });
    await page.getByLabel('Prefix of the tasks').fill('orders/');
    await page.keyboard.press('Enter');
    await shows('no such card');
    await button('Retry 17').click();
    await page.getByLabel('Drop the event').check();
    await inDialog('Retry').click();
    await page.locator('.counts dt', { hasText: 'shipped' }).waitFor();
  });
});
