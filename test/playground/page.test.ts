/** The built playground in a real browser, as a student uses it. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { takePicture } from '../inspector/pictures.js';
import { skip, startBrowser } from '../process/support/browser.js';
import { scenarioNames } from '../scenarios/files.js';
import { temporaryDirectory } from '../support/directories.js';

const press = (page: Page, name: string, within = 'body') =>
  page.locator(within).getByRole('button', { name, exact: true }).first().click();

const entry = (page: Page, id: number, state: string) =>
  page.locator(`[data-member="${id}"] [data-state="${state}"]`, { hasText: 'v1' });

describe('the playground', { skip }, () => {
  const built = temporaryDirectory();
  let browser: Browser;
  const errors: Error[] = [];
  before(async () => {
    execFileSync(process.execPath, ['scripts/build-page.mjs', 'playground/page', built]);
    browser = await startBrowser();
  });
  after(async () => {
    await browser.close();
    assert.deepEqual(errors, []);
  });

  async function open(query: string, options: BrowserContextOptions = {}): Promise<Page> {
    const page = await browser.newPage({ viewport: { width: 1366, height: 700 }, ...options });
    page.setDefaultTimeout(60_000);
    page.on('pageerror', (error) => errors.push(error));
    // Every request is answered from the files, so no server is needed.
    await page
      .context()
      .route('**', (route) => route.fulfill({ path: join(built, new URL(route.request().url()).pathname) }));
    await page.goto(`http://127.0.0.1/index.html${query}`);
    return page;
  }

  test('a student follows a lesson, leaves it with a move, and shares the address', async () => {
    const page = await open('');
    await page.getByText('This cluster has no leader yet').waitFor();
    await press(page, '4×');
    await press(page, 'Next: A timer runs out');
    await page.getByRole('button', { name: 'Next: The candidate requests votes' }).waitFor();
    await page.waitForURL(/\?lesson=election&step=1$/);
    await page.locator('.role-change', { hasText: /follower\s*election timeout\s*preCandidate/ }).waitFor();
    await page.locator('.role-chart .way.lit').waitFor({ state: 'attached' });
    await page.locator('.packet', { hasText: 'PreVote' }).first().click();
    await page.locator('.message-fields', { hasText: 'lastLogIndex 1' }).waitFor();

    await page.keyboard.press('2');
    await page.keyboard.press('ArrowRight');
    await entry(page, 1, 'in memory').waitFor();
    await page.locator('.node').first().click();
    await page.getByRole('row', { name: 'matchIndex 2 2' }).waitFor();
    await press(page, 'Stop', '.selection');
    await page.waitForURL(/\?lesson=write&step=2&from=1&moves=crash\+1$/);
    await page.reload();
    await page.getByText('which its disk had not written yet').waitFor();
    await page.locator('.client[data-outcome="unknown"]').waitFor();
    await takePicture(page, 'playground.png');
    await press(page, 'Back to the lesson');
    await entry(page, 1, 'in memory').waitFor();
    await page.goBack();
    await page.getByText('You control the cluster now').waitFor();
    await page.close();
  });

  test("a scenario's address opens, and a student disturbs a write there", async () => {
    const page = await open('?scenario=election/campaign', { reducedMotion: 'reduce' });
    await press(page, 'Statechart');
    await press(page, 'Step');
    // With reduced motion, the picture does not show the step before while messages arrive.
    assert.equal(await page.locator('.node[data-role="preCandidate"]').count(), 1);
    await page.locator('.statechart [data-state="raft.preCandidate"][data-active="true"]').waitFor();
    const options = page.locator('option:not([hidden])', { hasNotText: 'counterexamples/' });
    assert.equal(await options.count(), scenarioNames().length + 2);
    await page.getByRole('slider').press('End');
    await page.locator('[data-state="raft.leader.serving"][data-active="true"]').waitFor();

    await press(page, 'Logs');
    await press(page, 'Propose');
    await press(page, 'Stop');
    await entry(page, 1, 'in memory').waitFor({ state: 'detached' });
    await press(page, 'Back');
    await entry(page, 1, 'in memory').waitFor();
    for (const name of ['Messages', 'Drop', 'Delay', 'Step', 'Step']) await press(page, name);
    await page.getByText('its heartbeat timer of 2 ticks ran out').waitFor();
    await press(page, 'Deliver');
    await press(page, 'Logs');
    await entry(page, 1, 'on disk').waitFor();
    await entry(page, 3, 'in memory').waitFor();
    for (const name of ['Messages', 'Save', 'Logs', '4×', 'Play']) await press(page, name);
    await entry(page, 1, 'committed').waitFor();
    await page.close();
  });

  test("the active state's name fits in its box", async () => {
    const page = await open('?lesson=failover&step=14');
    await press(page, 'Statechart');
    const state = page.locator('[data-state="raft.leader.committingNoOp"][data-active="true"]');
    const name = (await state.locator('text').boundingBox()) ?? assert.fail();
    const box = (await state.locator('rect').boundingBox()) ?? assert.fail();
    assert.ok(name.width < box.width, `${name.width} px in ${box.width} px`);
    await page.close();
  });

  test('no button is clipped beside a chart or by a long label', async () => {
    const page = await open('?lesson=failover&step=14', { viewport: { width: 1100, height: 700 } });
    const button = (await page.locator('.role-chart .enlarge').boundingBox()) ?? assert.fail();
    const footer = (await page.locator('footer').boundingBox()) ?? assert.fail();
    assert.ok(button.y + button.height <= footer.y);
    await press(page, 'The setting');
    await page.getByRole('button', { name: 'Next: A write misses one member' }).waitFor();
    assert.equal(
      await page.evaluate(
        "(({ scrollWidth, clientWidth }) => scrollWidth - clientWidth)(document.querySelector('.next'))",
      ),
      0,
    );
    await page.close();
  });

  test('a narrow window hides no lesson, panel or button', async () => {
    const page = await open('?lesson=partition', { viewport: { width: 1100, height: 700 } });
    const buttons = (await page.getByRole('group', { name: 'Partition' }).boundingBox()) ?? assert.fail();
    const chart = (await page.locator('.role-chart').boundingBox()) ?? assert.fail();
    assert.ok(buttons.y + buttons.height <= chart.y, 'the buttons below five logs are whole');
    for (const width of [1100, 900, 720, 360]) {
      await page.setViewportSize({ width, height: 700 });
      const hidden = "[...document.querySelectorAll('nav')].map((nav) => nav.scrollWidth - nav.clientWidth)";
      assert.deepEqual(await page.evaluate(hidden), [0, 0], `at ${width} px`);
    }
    await page.close();
  });

  test('a phone shows the logs of Figure 8 together with the picture', async () => {
    const page = await open('?lesson=figure-8&step=22', { viewport: { width: 390, height: 780 } });
    const lastLog = (await page.locator('[data-member="5"]').boundingBox()) ?? assert.fail();
    const footer = (await page.locator('footer').boundingBox()) ?? assert.fail();
    assert.ok(lastLog.y + lastLog.height <= footer.y);
    await page.close();
  });

  test('a phone shows a faulty address as such, and no panel is wider than the phone', async () => {
    const page = await open('?scenario=unknown', { viewport: { width: 360, height: 740 }, colorScheme: 'dark' });
    await page.getByText('there is no scenario "unknown"').waitFor();
    await page.getByLabel('More scenarios').selectOption('replication/figure-8');
    await press(page, 'Step');
    for (const panel of ['Story', 'Messages', 'Trace', 'Logs']) {
      await press(page, panel);
      assert.equal(await page.evaluate('document.documentElement.scrollWidth'), 360, panel);
    }
    await takePicture(page, 'playground-phone.png', { fullPage: true });
    await page.close();
  });
});
