/** The built playground in a real browser, as a student uses it. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';
import { takePicture } from '../inspector/pictures.js';
import { findBrowser, startBrowser } from '../process/support/browser.js';
import { scenarioNames } from '../scenarios/files.js';

const executable = findBrowser();
const skip = executable === undefined ? 'no Chromium on PATH (apt-get install chromium)' : false;

test('a student follows an election, and then disturbs a write', { skip }, async (t) => {
  const built = mkdtempSync(join(tmpdir(), 'quorate-playground-'));
  t.after(() => rmSync(built, { recursive: true }));
  execFileSync(process.execPath, ['scripts/build-page.mjs', 'playground/page', built]);
  const browser = await startBrowser(executable ?? '');
  t.after(() => browser.close());
  const page = await browser.newPage({ viewport: { width: 1100, height: 1400 } });
  page.setDefaultTimeout(60_000);
  const errors: Error[] = [];
  page.on('pageerror', (error) => errors.push(error));
  // Every request is answered from the files, so no server is needed.
  await page
    .context()
    .route('**', (route) => route.fulfill({ path: join(built, new URL(route.request().url()).pathname) }));
  const press = (name: string, within = 'body') =>
    page.locator(within).getByRole('button', { name, exact: true }).first().click();
  const entry = (id: number, state: string) =>
    page.locator(`[data-member="${id}"] [data-state="${state}"]`, { hasText: 'v1' });

  await page.goto('http://127.0.0.1/index.html?scenario=election/campaign');
  await press('Step');
  await page.locator('[data-state="raft.preCandidate"][data-active="true"]').waitFor();
  assert.equal(await page.locator('option').count(), scenarioNames().length + 2);
  await page.getByRole('slider').press('End');
  await page.locator('[data-state="raft.leader.serving"][data-active="true"]').waitFor();

  await press('Propose');
  await press('Stop');
  await entry(1, 'in memory').waitFor({ state: 'detached' });
  await press('Back');
  await entry(1, 'in memory').waitFor();
  await takePicture(page, 'playground.png');
  await press('Drop');
  await press('Delay');
  await press('Step');
  await press('Step');
  await page.getByText('A timer of member 1 expires.').waitFor();
  await entry(1, 'on disk').waitFor();
  await press('Deliver');
  await entry(3, 'in memory').waitFor();
  await press('Save', '[data-member="3"]');
  await press('Play');
  await entry(1, 'committed').waitFor();

  await page.setViewportSize({ width: 360, height: 740 });
  await page.emulateMedia({ colorScheme: 'dark' });
  await page.goto('http://127.0.0.1/index.html?scenario=unknown');
  await page.getByText('There is no scenario "unknown"').waitFor();
  await page.getByLabel('Scenario').selectOption('replication/figure-8');
  for (let i = 0; i < 3; i++) await press('Next part');
  await page.locator('svg.picture').first().waitFor();
  assert.equal(await page.evaluate('document.documentElement.scrollWidth'), 360);
  await takePicture(page, 'playground-phone.png', { fullPage: true, clip: { x: 0, y: 0, width: 360, height: 2000 } });
  assert.deepEqual(errors, []);
});
