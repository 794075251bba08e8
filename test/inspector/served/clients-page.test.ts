/** The Clients view in a real browser, and the doctor's finding about the same limit. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { exclusively } from '../../../client/index.js';
import { doctorOf } from '../../cli/doctor/doctor.js';
import { skip, startBrowser } from '../../process/support/browser.js';
import { startInspect } from '../../process/support/inspecting.js';
import { withCluster } from '../../process/support/with-cluster.js';
import { temporaryDirectory } from '../../support/directories.js';
import { takePicture } from '../pictures.js';

const file = join(temporaryDirectory(), 'limits.yaml');
writeFileSync(file, 'prefixes:\n  /teams/*/: { keys: 5, bytes: 1MiB }\n');
const cluster = await withCluster({ nodes: 1, steadyLeader: true, flags: { 'limits-file': file } });

const MARKUP = '<img src=x>';
const client = await cluster.connect({ name: MARKUP, timeoutMs: 60_000 });
for (const key of ['a', 'b', 'c', 'd']) await client.kv.put(`/teams/${MARKUP}/${key}`, 'value');

test('the doctor names a prefix that is near its limit', async () => {
  await doctorOf(cluster).finds('limit-reached', /keys limit of prefix "\/teams\/<img src=x>\/" is 80 % used/);
});

test('the tables need the printed link, and show names as text', { skip }, async (t) => {
  const inspecting = await startInspect(cluster);
  t.after(() => inspecting.stop());
  const browser = await startBrowser();
  t.after(() => browser.close());
  const page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
  page.setDefaultTimeout(60_000);
  const allShow = async (text: string): Promise<void> => {
    for (const name of ['Load', 'Limits', 'Locks'])
      await page.getByRole('region', { name }).getByText(text).first().waitFor();
  };
  const reads = setInterval(() => void client.kv.get(`/teams/${MARKUP}/a`).catch(() => undefined), 200);
  t.after(() => clearInterval(reads));
  await exclusively(client, `jobs/${MARKUP}`, async () => {
    await page.goto(`${inspecting.url}/#clients`);
    await allShow('Open the link that quorate inspect printed');
    await page.goto(inspecting.link);
    await page.locator('[data-member]').first().waitFor();
    assert.equal(page.url(), `${inspecting.url}/#cluster`);
    await page.getByRole('link', { name: 'Keys' }).click();
    await page.getByRole('tree').waitFor();
    await page.getByRole('link', { name: 'Clients' }).click();
    await allShow(MARKUP);
    assert.equal(await page.locator('img').count(), 0);
    const full = page.locator('tr[data-full="true"]');
    assert.equal(await full.count(), 0);
    await client.kv.put(`/teams/${MARKUP}/e`, 'value');
    await full.getByText('100 %').waitFor();
    await takePicture(page, 'clients.png');
    await page.getByLabel('Prefix of the locks').fill('other/');
    await page.keyboard.press('Enter');
    await page.getByText('No lock or election').waitFor();
  });
});
