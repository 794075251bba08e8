/** The Actors view as a new user meets it: a lease, a watch, a slow client, and a leader that is killed. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { describe, test } from 'node:test';
import { skip, pictureAt, startBrowser } from '../../process/support/browser.js';
import { startInspect } from '../../process/support/inspecting.js';
import { withCluster } from '../../process/support/with-cluster.js';
import { actor, frame, summary } from '../frames.js';
import { takePicture } from '../pictures.js';

const KEY = 'svc/<script>alert(1)</script>\u0007';
const SECRET = 'a value that nobody may see';

async function start() {
  const cluster = await withCluster({ flags: { drill: 'true' } });
  const inspecting = await startInspect(cluster);
  const browser = await startBrowser();
  cluster.beforeStop(() => browser.close());
  cluster.beforeStop(() => inspecting.stop());
  const errors: string[] = [];
  const open = async (url: string) => {
    const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
    page.setDefaultTimeout(60_000);
    page.on('pageerror', (error) => errors.push(error.message));
    await page.goto(url);
    return page;
  };
  const page = await open(inspecting.link.replace('#cluster', '#actors'));
  return { cluster, inspecting, open, page, errors, client: await cluster.connect({ timeoutMs: 60_000 }) };
}

const started = skip === false ? await start() : undefined;

describe('the Actors view', { skip }, () => {
  if (started === undefined) return;
  const { cluster, inspecting, open, page, errors, client } = started;
  const panel = page.getByRole('region', { name: 'Selected actor' });
  const select = async (name: string): Promise<void> => {
    await page.locator(`[data-actor="${name}"]`).click();
    await panel.locator(`[data-panel="${name}"]`).waitFor();
  };
  const overflow = () =>
    page.evaluate<number[]>(
      "[...document.querySelectorAll('html, main, .chosen-actor')].map((e) => e.scrollHeight - e.clientHeight)",
    );

  test('an idle actor says which command would bring it to life, and no panel is empty', async () => {
    await select('leaseTicker');
    await panel.getByText('quoratectl lease grant').waitFor();
    await page.getByText('Housekeeping').click();
    for (const button of await page.locator('[data-actor]').all()) {
      await select((await button.getAttribute('data-actor')) ?? '');
      await panel.locator('.figures, .rows, svg.picture').first().waitFor();
    }
    await page.getByText('Housekeeping').click();
  });

  test('the inspector’s own health checks do not count as requests of clients', async () => {
    await select('requests');
    await panel.locator('.mail tr', { hasText: 'arrived' }).waitFor();
    assert.equal(await page.locator('[data-actor="requests"] .figure').innerText(), '0 from clients');
    assert.equal(await page.locator('[data-arrow="clients requests"] tspan').textContent(), '0/s');
  });

  test('the panel of node lists all actors, and one with a chart shows its context', async () => {
    await page.goto(`${inspecting.url}/#actors?actor=node`);
    await panel.getByRole('link', { name: /^raft/ }).click();
    await panel.getByText('and its context').click();
    await panel.getByRole('group', { name: 'Context' }).getByText('hardState').waitFor();
    await page.goto(`${inspecting.url}/#actors`);
  });

  test('a put travels through the picture, and its key is text in the log and at its lease', async () => {
    const { id } = await client.lease.grant(600_000);
    await client.kv.put(KEY, SECRET, { lease: id });
    await page.locator('.journey', { hasText: 'put svc/<script>' }).waitFor();
    await page.locator('.way.lit').first().waitFor({ state: 'attached' });
    for (const name of ['log', 'apply', 'leaseTicker']) {
      await select(name);
      await panel.getByText('svc/<script>alert(1)</script>\\x07').waitFor();
      assert.deepEqual(await overflow(), [0, 0, 0], `${name} fits without scrolling`);
    }
    assert.ok(!(await page.content()).includes(SECRET));
  });

  test('a narrow window has the whole picture above the panel', async () => {
    await page.setViewportSize({ width: 900, height: 700 });
    const lowest = (await page.locator('[data-actor="watchHub"]').boundingBox()) ?? assert.fail();
    const below = (await page.locator('.housekeeping').boundingBox()) ?? assert.fail();
    await page.setViewportSize({ width: 1440, height: 900 });
    assert.ok(lowest.y + lowest.height <= below.y);
  });

  test('a chart opens large, with events and guards on its arrows', async () => {
    await panel.getByRole('button', { name: 'Enlarge' }).click();
    await page.getByRole('dialog').getByText('applied [isOfCurrentTerm]').waitFor();
    await page.keyboard.press('Escape');
    await page.getByRole('dialog').waitFor({ state: 'detached' });
  });

  test('a chart that is too large to read whole opens at its active state', async () => {
    await select('raft');
    await page.setViewportSize({ width: 1440, height: 500 });
    await panel.getByRole('button', { name: 'Enlarge' }).click();
    const active = page.getByRole('dialog').locator('[data-state="raft.leader.serving"]');
    await active.waitFor();
    const { y = Infinity } = (await active.boundingBox()) ?? {};
    assert.ok(y < 450, `it is at ${y} px`);
    await page.getByRole('button', { name: 'Zoom in', pressed: true }).waitFor();
    await page.setViewportSize({ width: 1440, height: 900 });
    await page.keyboard.press('Escape');
    await select('leaseTicker');
  });

  test('a client that does not read its events is named, but only to a browser that may read keys', async () => {
    const slow = await cluster.connect({ name: '<b>billing</b>', watchBufferBytes: 1_000, timeoutMs: 60_000 });
    const { header } = await client.kv.put('orders/1', 'x'.repeat(2_000));
    slow.watch('orders/', { prefix: true, startRevision: header.revision });
    await page.locator('.problems li', { hasText: /not reading its events.*<b>billing<\/b>.*orders\/\*/ }).waitFor();
    await takePicture(page, 'inspector-actors.png');
    const stranger = await open(`${inspecting.url}/#actors`);
    await stranger.getByRole('link', { name: /Show .* watchHub/ }).click();
    await stranger.getByText('Clients have aliases here').waitFor();
    assert.doesNotMatch(await stranger.content(), /billing/);
    await stranger.close();

    const download = page.waitForEvent('download');
    await page.getByRole('button', { name: 'Save recording' }).click();
    const feed = await readFile(await (await download).path(), 'utf8');
    assert.ok(feed.includes('"origin"') && !feed.includes('billing'), 'no message of the feed names the client');
  });

  test('after the leader is killed, it shows the next one timing the lease, also in a recording', async () => {
    const heading = await panel.getByRole('heading').innerText();
    const [old = ''] = heading.split(/\s/);
    await page.locator('[data-drill="kill"]').click();
    await page.getByRole('button', { name: `Kill ${old}` }).click();
    await panel.getByRole('heading').filter({ hasNotText: old }).waitFor();
    await page.locator('.transitions li', { hasText: 'leaseTicker → timing' }).waitFor();
    await panel.locator('[data-lease]').waitFor();
    assert.deepEqual(await overflow(), [0, 0, 0]);

    const download = page.waitForEvent('download');
    await page.getByRole('button', { name: 'Save recording' }).click();
    const file = pictureAt('inspector-actors.ndjson');
    await (await download).saveAs(file);
    await page.locator('input[type="file"]').setInputFiles(file);
    await page.getByText('recording, at').waitFor();
    await panel.locator('[data-lease]').waitFor();
    await page.locator('.track input').press('Home');
    await panel.locator('[data-lease]').waitFor({ state: 'detached' });
  });

  test('an arrow that carries a replay shows no rate of 0', async () => {
    const applied = [summary({ applied: 1 })];
    const frames = [
      frame('n1', 1, 1_000, [summary({})]),
      frame('n1', 2, 1_200, applied),
      frame('n1', 3, 1_400, applied),
    ];
    const buffer = Buffer.from(frames.map((each) => JSON.stringify(each)).join('\n'));
    await page.locator('input[type="file"]').setInputFiles({ name: 'put.ndjson', mimeType: 'text/plain', buffer });
    await page.getByText('put.ndjson').first().waitFor();
    await page.locator('.track input').press('End');
    assert.equal(await page.locator('.way.lit tspan').textContent(), 'replay');
  });

  test('a recording without summaries shows the picture', async () => {
    const lacking = /^(client_requests|id|nats_server|sent|actors)$/;
    const old = frame('n1', 1, 1_000, [actor('x:1', 'raft', 'a'), actor('x:2', 'leaseTicker'), summary({})]);
    const buffer = Buffer.from(JSON.stringify(old, (key, value: unknown) => (lacking.test(key) ? undefined : value)));
    await page.locator('input[type="file"]').setInputFiles({ name: 'old.ndjson', mimeType: 'text/plain', buffer });
    await page.getByText('old.ndjson').first().waitFor();
    assert.deepEqual(errors, []);
  });
});
