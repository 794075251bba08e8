/** The Cluster view never contradicts itself: a real browser samples it throughout drills and pairs of drills. */
import assert from 'node:assert/strict';
import { after, before, describe, test, type TestContext } from 'node:test';
import type { Browser } from 'playwright-core';
import type { Drill } from '../../../common/api/inspection.js';
import { skip, startBrowser } from '../../process/support/browser.js';
import { startInspect } from '../../process/support/inspecting.js';
import { withCluster } from '../../process/support/with-cluster.js';
import { bySize } from '../../size.js';
import { until } from '../../support/until.js';
import { contradictionsIn, isCalm, type Sample, startSampler } from './page-sampler.js';

type Order = readonly [drill: Exclude<Drill, 'start'>, at: 'leader' | 'follower' | 'other follower'];

const WORDS = {
  pause: 'was paused',
  isolate: 'was cut off from',
  stop: 'was stopped in a drill',
  kill: 'was killed in a drill',
  transfer: 'was asked to hand over in a drill',
  campaign: 'started an election in a drill',
};

const faults = ['pause', 'isolate', 'stop', 'kill'] as const;
const singles: readonly Order[] = [
  ...faults.flatMap((drill): Order[] => [
    [drill, 'leader'],
    [drill, 'follower'],
  ]),
  ['transfer', 'leader'],
  ['campaign', 'follower'],
];
const all: readonly (readonly Order[])[] = [
  ...singles.map((order) => [order]),
  ...singles.flatMap((first, index) => singles.slice(index + 1).map((second) => [first, second])),
  ...faults.map((drill): Order[] => [
    [drill, 'follower'],
    [drill, 'other follower'],
  ]),
];
const few: readonly (readonly Order[])[] = [
  [['isolate', 'follower']],
  [['campaign', 'follower']],
  [['transfer', 'leader']],
  [['kill', 'leader']],
  [
    ['pause', 'leader'],
    ['isolate', 'follower'],
  ],
];

/** A cluster serves for only four, because `doctor` warns of many kills, and the banner would never be healthy. */
const inFours = Object.values(Object.groupBy(all, (_, index) => Math.floor(index / 4))).filter(
  (each) => each !== undefined,
);

const nameOf = (orders: readonly Order[]): string => orders.map(([drill, at]) => `${drill} the ${at}`).join(' and ');

/** The cards are calm, no drill goes on, and the banner has the verdict of a later examination. */
const isSettled = ({ cards, rows, verdict }: Sample): boolean =>
  cards.length === 3 && cards.every(isCalm) && verdict.startsWith('Cluster') && !rows.join().includes('ongoing drill');

async function openPage(browser: Browser, t: TestContext) {
  const cluster = await withCluster({ flags: { drill: 'true' } }, t);
  const inspecting = await startInspect(cluster);
  const page = await browser.newPage({ viewport: { width: 1280, height: 1400 } });
  t.after(() => Promise.all([page.close(), inspecting.stop()]));
  const samples = await startSampler(page);
  await page.goto(inspecting.link);
  const seen = (what: string, holds: (sample: Sample) => boolean): Promise<Sample> => {
    let last: Sample | undefined;
    const check = async () => {
      last = (await samples()).at(-1);
      return last !== undefined && holds(last) && last;
    };
    return until(what, check, { every_ms: 100, details: () => JSON.stringify(last) });
  };
  /** False if the drill was refused, as a transfer is by a member that no longer leads. */
  const order = async (member: string, drill: Drill): Promise<boolean> => {
    const response = await page.request.post(`${inspecting.url}/drill`, {
      headers: { 'X-Quorate-Inspect': '1' },
      data: { member, drill, for_ms: drill === 'pause' ? 3_000 : 5_000 },
    });
    return ((await response.json()) as { readonly ok: boolean }).ok;
  };
  return { cluster, samples, seen, order };
}

async function play({ cluster, seen, order }: Awaited<ReturnType<typeof openPage>>, orders: readonly Order[]) {
  const { cards, rows: earlier } = await seen('the cluster is calm', isSettled);
  const [leader = '', follower = '', other = ''] = cards
    .toSorted((a, b) => Number(b.role === 'leader') - Number(a.role === 'leader'))
    .map(({ name }) => name);
  const members = { leader, follower, 'other follower': other };
  const drills = orders.map(([drill, at]) => ({ drill, member: members[at] }));
  const isAccepted = await Promise.all(drills.map(({ drill, member }) => order(member, drill)));
  const accepted = drills.filter((_, index) => isAccepted[index]);
  const ended = accepted.filter(({ drill }) => drill === 'stop' || drill === 'kill').map(({ member }) => member);
  await Promise.all(
    [...new Set(ended)].map(async (name) => {
      await cluster.ended(name);
      await seen(`${name} is unreachable`, (sample) =>
        sample.cards.some((card) => card.name === name && card.role === 'silent'),
      );
      await cluster.start(name);
    }),
  );
  // Each drill has a row of its own.
  for (const { drill, member } of accepted) {
    const count = (rows: Sample['rows']) => rows.filter((row) => row.includes(`${member} ${WORDS[drill]}`)).length;
    await seen(`Events has the drill ${drill} of ${member}`, ({ rows }) => count(rows) > count(earlier));
  }
  await seen('the drills are over', isSettled);
}

describe('the page during drills', { skip, concurrency: 2 }, () => {
  let browser: Browser;
  before(async () => {
    browser = await startBrowser();
  });
  after(() => browser?.close());

  for (const series of bySize([few], inFours)) {
    test(series.map(nameOf).join(', then '), async (t) => {
      const opened = await openPage(browser, t);
      for (const orders of series) await play(opened, orders);
      const samples = await opened.samples();
      const found = samples.flatMap((sample) => [...contradictionsIn(sample)].map((what) => ({ what, sample })));
      assert.deepEqual(found.slice(0, 1), []);
      assert.ok(samples.some(({ rows }) => rows.some((row) => row.includes('in a drill'))));
    });
  }
});
