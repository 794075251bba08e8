/** The key browser in a real browser, used by keyboard alone. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import type { Browser, Locator, Page } from 'playwright-core';
import { skip, startBrowser } from '../../process/support/browser.js';
import { type Inspecting, startInspect } from '../../process/support/inspecting.js';
import { withCluster } from '../../process/support/with-cluster.js';
import { takePicture } from '../pictures.js';

// With two members, the loss of either leaves no leader.
const cluster = await withCluster({ nodes: 2 });
const client = await cluster.connect({ timeoutMs: 30_000 });

describe('the key browser', { skip }, () => {
  let inspecting: Inspecting;
  let browser: Browser;
  let page: Page;
  const errors: string[] = [];

  const put = async (key: string | Uint8Array, value: string | Uint8Array) =>
    (await client.kv.put(key, value)).header.revision;
  const stored = async (key: string) => Buffer.from((await client.kv.get(key)).kvs[0]?.value ?? []).toString();
  const row = (name: string) => page.getByRole('treeitem', { name, exact: true });
  const shows = (text: string | RegExp) => page.getByText(text).first().waitFor();
  const valueShows = (hasText: string) => page.locator('pre', { hasText }).waitFor();
  const isFocused = (target: Locator) => target.and(page.locator(':focus')).waitFor();
  const visit = (key: string) => page.goto(`${inspecting.url}/#keys?key=${encodeURIComponent(key)}`);
  const press = async (...keys: string[]) => {
    for (const key of keys) await page.keyboard.press(key);
  };
  /** Reaches a button with the Tab key, and presses it. */
  const use = async (name: string | RegExp) => {
    const scope = (await page.locator('dialog').count()) > 0 ? page.locator('dialog') : page;
    const button = await scope.getByRole('button', { name, exact: true }).elementHandle();
    for (let tabs = 0; tabs < 50; tabs++) {
      if (await button?.evaluate((element: { matches(selector: string): boolean }) => element.matches(':focus')))
        return press('Enter');
      await press('Tab');
    }
    assert.fail(`the Tab key does not reach ${name}`);
  };
  const restartInspector = async (...flags: string[]) => {
    await inspecting.stop();
    await shows('○ stale');
    inspecting = await startInspect(cluster, ['--port', new URL(inspecting.url).port, ...flags]);
    await shows('● live');
  };

  before(async () => {
    const jobs = Array.from({ length: 120 }, (_, n) => `jobs/${100 + n}`);
    await Promise.all(['/lead', 'app', 'app/', 'app//twice', ...jobs].map((key) => put(key, `value of ${key}`)));
    inspecting = await startInspect(cluster);
    browser = await startBrowser();
    page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
    page.setDefaultTimeout(60_000);
    page.on('pageerror', (error) => errors.push(error.message));
    page.on('console', (line) => void (line.text().includes('Content Security Policy') && errors.push(line.text())));
  });

  after(async () => {
    await browser?.close();
    await inspecting?.stop();
  });

  test('opens with the printed link, whose token leaves the address and outlasts a restart', async () => {
    await visit('app');
    await shows('No access to keys');
    await page.goto(inspecting.link.replace('#cluster', '#keys'));
    await shows(/124 keys .* read-only/);
    assert.equal(page.url(), `${inspecting.url}/#keys`);
    await restartInspector();
  });

  test('walks the tree, with keys that are also folders and empty names', async () => {
    await press('/', 'ArrowDown');
    await isFocused(row('/, 1 key'));
    await press('a', 'Enter');
    await valueShows('value of app');
    await press('ArrowDown', 'ArrowRight');
    await row('(the folder’s own key)').waitFor();
    await press('ArrowRight', 'ArrowDown', 'ArrowRight');
    await row('twice').waitFor();
    await press('ArrowDown', 'Enter');
    await valueShows('value of app//twice');
    await press('ArrowLeft', 'ArrowLeft', 'ArrowLeft');
    await isFocused(row('app/, 2 keys'));
    assert.equal(await page.getByRole('button', { name: /Edit|Delete|New key/ }).count(), 0);
  });

  test('searches, turns pages, and keeps the focus when its row is deleted', async () => {
    await press('/');
    await page.keyboard.type('jobs/');
    await row('Next page (70 keys after)').waitFor();
    await press('ArrowDown', 'End', 'ArrowUp', 'Enter');
    await isFocused(row('150'));
    await client.kv.delete('jobs/150');
    await isFocused(row('151'));
    await visit('jobs/215');
    await page.getByRole('treeitem', { name: '215', selected: true }).waitFor();
  });

  test('shows markup as text, and any bytes up to the largest value', async () => {
    const markup = '<img src=x onerror=alert(1)>';
    await put(markup, markup);
    await visit(markup);
    await valueShows(markup);
    await row(markup).waitFor();
    assert.equal(await page.locator('img').count(), 0);
    await put(Uint8Array.of(0xff, 0), Buffer.concat([Buffer.alloc(1_572_000, 0xfe), Buffer.from('the end')]));
    await visit('\\xff\\x00');
    await use('Previous part');
    await valueShows('the end');
  });

  test('an edit keeps the lease and the bytes, and a conflict keeps the draft', async () => {
    await restartInspector('--keys', 'edit');
    const { lease } = await client.kv.put('app/ini', '\ufeffa=1\r\n', { ttlMs: 600_000 });
    await visit('app/ini');
    await shows('left of 10 min');
    await use('Edit');
    await press('Control+End', 'b', 'Enter');
    await visit('app');
    await valueShows('value of app');
    await client.kv.put('app/ini', 'theirs', { lease });
    await page.goBack();
    await valueShows('theirs');
    await press('Control+Enter');
    await page.locator('[data-line=added]', { hasText: 'theirs' }).waitFor();
    assert.equal(await stored('app/ini'), 'theirs');
    await takePicture(page, 'keys-conflict.png');
    await use(/Overwrite revision/);
    await shows('Saved as revision');
    assert.equal(await stored('app/ini'), '\ufeffa=1\r\nb\r\n');
    assert.equal((await client.kv.get('app/ini')).kvs[0]?.lease, lease);
  });

  test('puts back a key whose lease has ended, once the user agrees to go without', async () => {
    await client.lease.revoke((await client.kv.get('app/ini')).kvs[0]?.lease ?? 0n);
    await shows('lease revoked');
    await use(/changed theirs/);
    await use('Value then');
    await valueShows('theirs');
    await use('Restore this revision');
    await use('Restore');
    await use('Restore without a lease');
    await shows('Restored revision');
    assert.equal(await stored('app/ini'), 'theirs');
  });

  test('creates a key, and deletes it only as it was seen', async () => {
    await use('New key');
    await press('End', 'n', 'Enter');
    await shows('The value is empty.');
    await use('Delete');
    await put('app/n', 'meanwhile');
    await valueShows('meanwhile');
    await use('Delete');
    await shows('Nothing was written');
    await press('Escape');
    await page.locator('dialog').waitFor({ state: 'detached' });
    await use('Delete');
    await use('Delete');
    await shows('This key does not currently exist.');
  });

  test('shows JSON and its changed fields with every digit, at three sizes, light and dark', async () => {
    const key = `app/${'long'.repeat(100)}`;
    await put(key, '{"id":9007199254740992,"on":true}');
    await put(key, '{"id":9007199254740993,"on":true}');
    await visit(key);
    await valueShows('"id": 9007199254740993');
    await use(/Revision \d+ changed/);
    await shows(/^\.id$/);
    assert.deepEqual(await page.locator('[data-line]').allTextContents(), [
      '.id',
      '9007199254740992',
      '9007199254740993',
    ]);
    for (const theme of ['dark', 'light']) {
      await use(`Switch to the ${theme} theme`);
      for (const [width, height] of [
        [360, 740],
        [820, 1100],
        [1440, 900],
      ] as const) {
        await page.setViewportSize({ width, height });
        await takePicture(page, `keys-${width}-${theme}.png`);
        const tooWide =
          '[...document.querySelectorAll("html, main, .panel")].some((e) => e.scrollWidth > e.clientWidth)';
        assert.equal(await page.evaluate(tooWide), false, `something stands out at ${width} px`);
      }
    }
  });

  test('lists the history up to a revision, and says why it cannot take a time', async () => {
    const [first, second] = [await put('dated', 'one'), await put('dated', 'two')];
    await visit('dated');
    await shows(`Revision ${second}`);
    const jump = async (text: string) => {
      await page.getByLabel('Up to a revision or time').fill(text);
      await press('Enter');
    };
    await jump(String(first));
    await page.getByRole('button', { name: `Revision ${second}` }).waitFor({ state: 'detached' });
    await jump('03/04');
    await shows('is ambiguous');
    await jump('2h ago');
    await shows('no archive runs');
  });

  test('goes on through a compaction, a time without a leader, and a visit to the other view', async () => {
    await client.kv.compact(await put('app', 'compacted'));
    await visit('app');
    await shows('earlier history is gone');
    await cluster.kill('n1', 'SIGKILL');
    await shows('○ no leader');
    await visit('/lead');
    await valueShows('value of /lead');
    await cluster.start('n1');
    await page.getByRole('link', { name: 'Cluster', exact: true }).press('Enter');
    await page.locator('[data-moment=live]').waitFor();
    await page.getByRole('button', { name: 'Switch to the dark theme' }).press('Enter');
    const feedClosed = page.waitForEvent('requestfailed', (request) => request.url().endsWith('/feed'));
    await page.getByRole('link', { name: 'Keys' }).press('Enter');
    await feedClosed;
    await put('/lead', 'led again');
    await valueShows('led again');
    await use('Switch to the light theme');
    const feedOpened = page.waitForResponse(/feed$/);
    await page.getByRole('link', { name: 'Cluster', exact: true }).press('Enter');
    await feedOpened;
    await page.locator('[data-moment=live]').waitFor();
    assert.deepEqual(errors, []);
  });
});
