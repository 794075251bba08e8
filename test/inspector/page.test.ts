/** The inspector's page in a real browser: what is in sight on which screen, and what it says when things end. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import type { Browser, Page } from 'playwright-core';
import { connect, type Client } from '../../client/index.js';
import { skip, startBrowser } from '../process/support/browser.js';
import { startTestCluster, type ProcessCluster } from '../process/support/cluster.js';
import { type Inspecting, startInspect } from '../process/support/inspecting.js';
import { eventually } from '../support/until.js';
import { takePicture } from './pictures.js';

const wait_ms = 60_000;

const laptop = { width: 1366, height: 768 };
const wide = [laptop, { width: 1920, height: 1080 }];
const phone = { width: 390, height: 844 };

/** Of each element that fits, what is wrong with it: out of the window, or under something else. */
const hiddenOf = (selector: string): string => `(() => {
  const elements = [...document.querySelectorAll(${JSON.stringify(selector)})];
  if (elements.length === 0) return ['nothing fits ' + ${JSON.stringify(selector)}];
  return elements.flatMap((element) => {
    const { left, right, top, bottom } = element.getBoundingClientRect();
    const name = element.textContent.slice(0, 30) + ' at ' + [left, top, right, bottom].map(Math.round);
    if (left < 0 || top < 0 || right > innerWidth || bottom > innerHeight) return [name + ' is out of the window'];
    // A text has a box for each line and each piece. That of a lone space is too narrow for the spots.
    const spots = [...element.getClientRects()].filter(({ width }) => width > 8).flatMap(({ x, y, width, height }) =>
      [[x + 4, y + 4], [x + width - 4, y + height - 4], [x + width / 2, y + height / 2]]);
    const over = spots.map(([x, y]) => document.elementFromPoint(x, y)).find((each) => !element.contains(each));
    return over === undefined ? [] : [name + ' is under ' + (over?.className || over?.tagName)];
  });
})()`;

/**
 * Waits until everything that the selectors match is on screen at once, and otherwise fails with what is not.
 */
async function expectOnScreen(page: Page, ...selectors: string[]): Promise<void> {
  const hidden = () => page.evaluate<string[]>(`[${selectors.map(hiddenOf).join()}].flat()`);
  // The page's content security policy rules out `waitForFunction`, which needs `eval`.
  await eventually('all is on screen', async () => assert.deepEqual(await hidden(), []), { every_ms: 200 });
}

const charts = ['n1', 'n2', 'n3'].map((name) => `[data-member="${name}"] svg.picture`);

/** What is wider than the window, but for what scrolls by itself, or is shortened until it is pressed. */
const tooWide = `[...document.querySelectorAll('#page *')]
  .filter((each) => each.closest('.scroll, .sideways, .fold') === null)
  .filter((each) => each.getBoundingClientRect().right > innerWidth + 0.5)
  .map((each) => each.tagName + ' ' + (each.getAttribute('class') ?? ''))`;

/** Texts that an element of fixed width cuts off. */
const cutOff = `[...document.querySelectorAll('button, h1, h2, h3, p, dt, dd, td, th, .badge, .step')]
  .filter((each) => each.closest('.scroll, .fold') === null)
  .filter((each) => each.clientWidth > 0 && each.scrollWidth > each.clientWidth + 1)
  .filter((each) => getComputedStyle(each).overflowX !== 'visible')
  .map((each) => each.textContent)`;

/** The elements with a green text, fill or line. */
const green = `[...document.querySelectorAll('#page *')].filter((each) => {
  const style = getComputedStyle(each);
  if (each.tagName === 'METER') return style.filter === 'none';
  return ['color', 'backgroundColor', 'borderTopColor', 'borderLeftColor', 'fill', 'stroke'].some((name) => {
    const [r, g, b] = (style[name].match(/[\\d.]+/g) ?? []).map(Number);
    return g > r * 1.04 && g > b * 1.04;
  });
}).map((each) => each.tagName + ' ' + (each.getAttribute('class') ?? ''))`;

/** The position of each state within its card. */
const statePlaces = `[...document.querySelectorAll('[data-member] .state')].map((each) => {
  const [state, card] = [each, each.closest('.card')].map((element) => element.getBoundingClientRect());
  return [each.dataset.state, Math.round(state.x - card.x), Math.round(state.y - card.y)].join();
})`;

const endTransitions = `document.getAnimations().forEach((each) => each instanceof CSSTransition && each.finish())`;

/** The labels of charts that are drawn smaller than 12 px. */
const tooSmall = `[...document.querySelectorAll('svg.picture text')]
  .filter((each) => parseFloat(getComputedStyle(each).fontSize) * each.getScreenCTM().a < 11.9)
  .map((each) => each.textContent)`;

describe('the page', { skip }, () => {
  let cluster: ProcessCluster;
  let inspecting: Inspecting;
  let browser: Browser;
  let client: Client;

  before(async () => {
    cluster = await startTestCluster({ flags: { drill: 'true' } });
    inspecting = await startInspect(cluster);
    client = await connect({ servers: cluster.servers, clusterName: cluster.clusterName });
    browser = await startBrowser();
  });
  after(async () => {
    await browser?.close();
    await client?.close();
    await inspecting?.stop();
    await cluster?.stop();
  });

  /** Open, with all members on it. */
  async function open(viewport: { width: number; height: number }, url = inspecting.url): Promise<Page> {
    const page = await browser.newPage({ viewport, colorScheme: 'light', reducedMotion: 'reduce' });
    page.setDefaultTimeout(wait_ms);
    await page.goto(url);
    for (const name of cluster.names) await page.locator(`[data-member="${name}"] svg.picture`).waitFor();
    return page;
  }
  async function killLeader(page: Page): Promise<void> {
    const name = (await page.locator('[data-member][data-role="leader"]').getAttribute('data-member')) ?? '';
    await cluster.kill(name, 'SIGKILL');
    await page.locator(`[data-member="${name}"][data-role="silent"]`).waitFor();
  }
  async function openMessage(page: Page): Promise<void> {
    await page.getByLabel('ticks and heartbeats').check();
    const heartbeat = page.locator('[data-message="heartbeat"]');
    await heartbeat.first().waitFor();
    await page.locator('.controls').getByRole('button', { name: 'Pause' }).click();
    await page.locator('.message[tabindex="0"]').press('ArrowUp');
    await page.keyboard.press('Enter');
    await page.locator('.opened').waitFor();
  }

  for (const viewport of wide) {
    // Would be red if the timeline, or anything else, stood before what people press or read.
    test(`at ${viewport.width}×${viewport.height} the verdict, the members and a message are in sight`, async () => {
      const page = await open(viewport);
      await page.locator('[data-verdict="healthy"], [data-verdict="warning"]').waitFor();
      await takePicture(page, `inspector-${viewport.width}.png`);
      await expectOnScreen(page, '.verdict', '[data-put]', '.card > h2', '[data-drill="kill"]', ...charts);
      assert.deepEqual(await page.evaluate(tooSmall), []);
      assert.match(await page.locator('.ends > :last-child').innerText(), /^(now|last report), /);
      assert.match(await page.locator('.cluster').innerText(), /no login/);
      assert.notDeepEqual(await page.evaluate(green), []);
      await openMessage(page);
      await takePicture(page, `inspector-${viewport.width}-message.png`);
      assert.deepEqual(await page.evaluate(hiddenOf('.opened, .timeline')), []);
      assert.deepEqual(await page.evaluate(tooWide), []);
      await page.keyboard.press('Escape');
      await page.locator('.message[tabindex="-1"]:focus').waitFor();
      await page.close();
    });
  }

  test('the header is one line at 1280×720, and the Raft chart opens whole and legible at 1440×900', async () => {
    const page = await open({ width: 1280, height: 720 });
    await page.getByText('Pause view').click();
    assert.ok((await page.evaluate<number>(`document.querySelector('.head').offsetHeight`)) < 60);
    await page.setViewportSize({ width: 1440, height: 900 });
    await page.locator('.enlarge').first().click();
    await expectOnScreen(page, '.large-chart svg:has(.initial):has(.final)');
    assert.deepEqual(await page.evaluate(tooSmall), []);
    await page.close();
  });

  // Would be red if a part kept its desktop width.
  test('on a phone all stands one below the other, and nothing goes sideways', async () => {
    const page = await open(phone);
    await takePicture(page, 'inspector-phone.png', { fullPage: true });
    await expectOnScreen(page, '[data-put]', '.card:first-child svg.picture');
    assert.deepEqual(await page.evaluate(tooWide), []);
    assert.deepEqual(await page.evaluate(cutOff), []);
    assert.deepEqual(await page.evaluate(tooSmall), []);
    for (const name of cluster.names) {
      await page.evaluate(
        `document.querySelector('[data-member="${name}"] .drills').scrollIntoView({ block: 'center' })`,
      );
      await expectOnScreen(page, `[data-member="${name}"] [data-drill="kill"]`);
    }
    await openMessage(page);
    await takePicture(page, 'inspector-phone-message.png');
    assert.deepEqual(await page.evaluate(hiddenOf('.opened')), []);
    assert.equal(await page.evaluate('document.documentElement.scrollWidth - innerWidth'), 0);
    await page.close();
  });

  // Would be red if the way of the put were not found among the reports, or each put made a key of its own.
  test('puts a key and shows its path through the members', async () => {
    const page = await open(laptop);
    for (const attempt of ['first', 'second']) {
      await page.locator('[data-put]').click();
      await page.locator('[data-put][aria-disabled="false"]').waitFor();
      await page.locator('[data-step="Response"][class="now"]').waitFor();
      const text = await page.locator('.put-steps').innerText();
      assert.match(text, /n\d sends the entry to n\d and n\d/, attempt);
      assert.match(text, /n\d and n\d have the entry on disk\. That is 2 of 3/, attempt);
    }
    await page.locator('[data-step="Acknowledgement"] button').click();
    await takePicture(page, 'inspector-first-put.png');
    await page.locator('.put-way').scrollIntoViewIfNeeded();
    await expectOnScreen(page, '.put-steps button', '.put-picture');
    const { kvs } = await client.kv.get('quorate/', { prefix: true });
    assert.deepEqual(
      kvs.map(({ key, version }) => [Buffer.from(key).toString(), Number(version)]),
      [['quorate/inspector/hello', 2]],
    );
    await page.close();
  });

  // Would be red if an open connection counted as a living server.
  test('says since when there is no connection, also where the server only hangs', async () => {
    const own = await startInspect(cluster);
    const page = await open(laptop, own.url);
    const moment = (state: string) => page.locator(`[data-moment="${state}"]`);
    await moment('live').waitFor();
    own.signal('SIGSTOP');
    await moment('broken').waitFor();
    assert.match(await moment('broken').innerText(), /disconnected since \d\d:\d\d:\d\d/);
    assert.match(await page.locator('.verdict').innerText(), /^Health unknown: lost the connection to quorate inspect/);
    assert.deepEqual(await page.locator('.card .badge').allInnerTexts(), ['no reports', 'no reports', 'no reports']);
    own.signal('SIGCONT');
    await moment('live').waitFor();
    await own.stop();
    await moment('broken').waitFor();
    await page.locator('[data-put]').click();
    await page.getByText('The put may have been applied: cannot reach quorate inspect').waitFor();
    await page.close();
  });

  test('connects again after a proxy has answered with an error', async () => {
    const page = await browser.newPage();
    await page.route('**/feed', (route) => route.fulfill({ status: 502 }), { times: 1 });
    await page.goto(inspecting.url);
    await page.locator('[data-moment="live"]').waitFor({ timeout: wait_ms });
    await page.close();
  });

  // Would be red if the old leader kept its colour until its silence is noticed.
  test('during a failover it never shows two leaders, and one screen shows all of it', async () => {
    const page = await open({ width: 1440, height: 900 });
    const places = () => page.evaluate(statePlaces);
    const before = await places();
    const leading = page.locator('[data-member][data-role="leader"]');
    await leading.first().waitFor();
    const old = (await leading.first().getAttribute('data-member')) ?? '';
    await page.evaluate(`(() => {
      window.led = [];
      const leaders = () => [...document.querySelectorAll('[data-member][data-role="leader"]')];
      new MutationObserver(() => window.led.push(leaders().map(({ dataset }) => dataset.member).join(' ')))
        .observe(document.querySelector('.cards'), { subtree: true, attributes: true, attributeFilter: ['data-role'] });
    })()`);
    await cluster.kill(old, 'SIGKILL');
    await page.locator(`[data-member][data-role="leader"]:not([data-member="${old}"])`).waitFor();
    await page.locator(`[data-member="${old}"][data-role="silent"]`).waitFor();
    const lastHeard = /^Last seen .* ago as leader$/;
    await page.locator(`[data-member="${old}"] .last-heard`, { hasText: lastHeard }).waitFor();
    const led = await page.evaluate<readonly string[]>('window.led');
    assert.deepEqual(
      led.filter((names) => names.includes(' ')),
      [],
    );
    await expectOnScreen(page, '[data-verdict="warning"]', '.histories > .panel', ...charts);
    await leading.locator('.taken-event', { hasText: 'requestVoteResponse' }).waitFor();
    assert.deepEqual(await places(), before);
    await takePicture(page, 'inspector-leader-gone.png');
    await page.close();
    await cluster.start(old);
  });

  // Would be red if a page without a leader looked well, kept the person waiting, or said nothing of why.
  test('with too few members it shows the next step and the charts, and no leader, green or tutorial', async () => {
    const page = await open(laptop);
    await killLeader(page);
    await killLeader(page);
    await expectOnScreen(page, '[data-verdict="down"]:not([open]) .next-step', ...charts);
    await page.getByText('Details', { exact: true }).click();
    await page.locator('[data-finding="no-quorum"] .remedy').waitFor();
    await page.locator('[data-moment="live"]').waitFor();
    for (const theme of ['light', 'dark']) {
      if (theme === 'dark') await page.getByRole('button', { name: 'Switch to the dark theme' }).click();
      await page.evaluate(endTransitions);
      await takePicture(page, `inspector-no-quorum-${theme}.png`);
      assert.deepEqual(await page.evaluate(green), [], theme);
    }
    assert.equal(await page.locator('[data-put]').count(), 0);
    const put = await page.request.post(`${inspecting.url}/put`, { headers: { 'x-quorate-inspect': '1' } });
    assert.match(await put.text(), /has no leader/);
    await page.close();
  });
});
