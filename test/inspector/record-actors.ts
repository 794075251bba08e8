/**
 * Records the pictures of the Actors view: docs/actors.png for the README, and docs/actors-problems.png for the guide.
 * It needs a build and Chromium. Run it on an idle machine, because the pictures say how long a sync took.
 */
import { fileURLToPath } from 'node:url';
import type { Page } from 'playwright-core';
import { type Client, connect } from '../../client/index.js';
import { skip, startBrowser } from '../process/support/browser.js';
import { leaderOf, startTestCluster } from '../process/support/cluster.js';
import { startInspect } from '../process/support/inspecting.js';

const pathOf = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));

/** The view between the header and the timeline. */
const shoot = (page: Page, name: string) => page.locator('main').screenshot({ path: pathOf(`../../../docs/${name}`) });

const services = { 'services/api-1': 20, 'services/api-2': 30, 'services/mailer': 45, 'locks/nightly': 300 };

async function registerServices(client: Client): Promise<void> {
  for (const [key, seconds] of Object.entries(services)) {
    const { id } = await client.lease.grant(seconds * 1_000);
    await client.kv.put(key, 'up', { lease: id });
    if (seconds < 40) client.lease.keepAlive(id);
  }
  client.watch('orders/', { prefix: true }).on('put', () => undefined);
}

/** A put on its way to the log and the followers, beside the leases. */
async function showPut(page: Page, client: Client): Promise<void> {
  await page.locator('[data-actor="leaseTicker"]').click();
  await page.locator('[data-lease]', { hasText: /[12]\d s of 45 s|3[0-3] s of 45 s/ }).waitFor();
  await client.kv.put('orders/1042', 'paid');
  await page.locator('.journey[data-step="3"]', { hasText: 'orders/1042' }).waitFor();
  await page.getByRole('button', { name: 'Pause view' }).dispatchEvent('click');
  await shoot(page, 'actors.png');
  await page.getByRole('button', { name: 'Back to live' }).click();
}

/** The log of a leader with a slow disk, while a client does not read its events. */
async function showProblems(page: Page, client: Client, slowDown: () => void): Promise<void> {
  await page.emulateMedia({ colorScheme: 'dark' });
  await page.locator('[data-actor="log"]').click();
  const order = (n: number) => client.kv.put(`orders/${1043 + n}`, 'x'.repeat(2_000));
  for (let n = 0; n < 8; n++) await order(n);
  slowDown();
  const writers = [0, 1, 2].map(async (writer) => {
    for (let n = 0; n < 20; n++) await order(8 + 3 * n + writer);
  });
  await page.locator('.problems li').nth(1).waitFor();
  await page.locator('.batches [data-troubled="true"]').nth(5).waitFor();
  await page.getByRole('button', { name: 'Pause view' }).dispatchEvent('click');
  await shoot(page, 'actors-problems.png');
  await Promise.all(writers);
}

if (skip) throw new Error('no Chromium on PATH (apt-get install chromium)');
const program = pathOf('../process/support/frail-node.js');
const cluster = await startTestCluster({ clusterName: 'quorate', program, flags: { drill: 'true' } });
const address = { servers: cluster.servers, clusterName: cluster.clusterName, timeoutMs: 30_000 };
const shop = await connect({ ...address, name: 'shop' });
const billing = await connect({ ...address, name: 'billing', watchBufferBytes: 4_000 });
const inspecting = await startInspect(cluster);
const browser = await startBrowser();
try {
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 }, colorScheme: 'light' });
  await page.goto(inspecting.link.replace('#cluster', '#actors'));
  await registerServices(shop);
  billing.watch('orders/', { prefix: true });
  await showPut(page, shop);
  const leader = await leaderOf(shop, cluster.names);
  await showProblems(page, shop, () => cluster.send(leader, 'slow'));
} finally {
  await browser.close();
  await Promise.all([shop.close(), billing.close(), inspecting.stop()]);
  await cluster.stop();
}
