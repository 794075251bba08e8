/** What a client accepts as its history, when headers, verdicts and losses come in any order. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HistoryTracker } from '../../../client/connection/timelines.js';
import { errorOf } from '../../../common/api/errors.js';
import type { Header } from '../../../common/api/store-types.js';
import type { Verdict } from '../../../common/operations/timeline.js';
import { createChance } from '../../../test-kit/testing/simulated/random.js';
import { only } from '../../model/replace.js';
import { forSeeds } from '../../support/seeds.js';
import { manualClock, turn } from '../manual-clock.js';

type Outcome = Verdict | 'unanswered';
const OUTCOMES: readonly Outcome[] = ['valid', 'valid', 'valid', 'compacted', 'lost', 'unanswered'];

/** The model of what the client has seen since its last loss. */
const newEra = () => ({ shown: new Set<number>(), checked: new Set<number>(), furthest: 0, failed_ms: -Infinity });

async function runSeed(seed: number): Promise<void> {
  const chance = createChance(seed);
  const clock = manualClock();
  const checks: { readonly era: object; readonly end: (outcome: Outcome) => void }[] = [];
  const expected = { losses: 0, expiries: 0 };
  let era = newEra();
  let latest = 10;
  const tracker: HistoryTracker = new HistoryTracker({
    clock,
    isInsideMember: false,
    onLost: () => tracker.forget(),
    judge: (position) => {
      assert.deepEqual(position, tracker.furthest);
      return new Promise((resolve, reject) => {
        checks.push({
          era,
          end: (outcome) => (outcome === 'unanswered' ? reject(errorOf('Timeout')) : resolve(outcome)),
        });
      });
    },
  });
  const runningChecks = (): number => checks.filter((check) => check.era === era).length;

  const show = (timeline = chance.below(1, 4), revision = ++latest - chance.below(0, 6)): boolean => {
    if (era.shown.size === 0) era.checked.add(timeline);
    era.shown.add(timeline);
    const isPausing = clock.now_ms() - era.failed_ms < 500;
    const [before, isKnown] = [runningChecks(), timeline === tracker.furthest.timeline];
    const isAccepted = tracker.accepts(only<Header>({ timeline, revision }));
    if (isAccepted) {
      assert.ok(era.checked.has(timeline), 'a new timeline waits for a verdict');
      assert.ok(revision <= tracker.furthest.revision, 'the next check covers all that was accepted');
    }
    if (isPausing) assert.equal(runningChecks(), 0, 'a failed check is not repeated at once');
    else if (!isAccepted || era.failed_ms > -Infinity) assert.equal(runningChecks(), 1, 'a doubt is checked');
    else if (isKnown) assert.equal(runningChecks(), before, 'the known timeline needs no check');
    return isAccepted;
  };
  const noteLoss = (): void => {
    expected.losses++;
    era = newEra();
  };
  const replaceCluster = (): void => {
    noteLoss();
    tracker.forget();
  };
  const endCheck = (outcome = chance.pick(OUTCOMES)): Promise<void> => {
    const [check] = checks.splice(chance.below(0, checks.length + 1), 1);
    check?.end(outcome);
    if (check?.era !== era) return turn();
    era.failed_ms = outcome === 'unanswered' ? clock.now_ms() : -Infinity;
    if (outcome !== 'unanswered') era.checked = new Set(era.shown);
    if (outcome === 'compacted') expected.expiries++;
    if (outcome === 'lost') noteLoss();
    return turn();
  };
  const steps = [show, show, show, show, endCheck, endCheck, endCheck, () => clock.stall(300), () => tracker.verify()];

  for (let step = 0; step < 300; step++) {
    await (chance.happens(0.04) ? replaceCluster() : chance.pick(steps)());
    assert.deepEqual({ losses: tracker.losses, expiries: tracker.expiries }, expected, 'only a current verdict counts');
    assert.equal(tracker.generation, expected.losses + expected.expiries);
    assert.ok(runningChecks() <= 1, 'one check runs at a time');
    assert.ok(tracker.furthest.revision >= era.furthest, 'the furthest revision never falls');
    era.furthest = tracker.furthest.revision;
  }
  clock.stall(500);
  // After an election, and then at a member that lags on a timeline which the client has missed.
  for (const [timeline, revision] of [
    [9, latest + 1],
    [8, latest],
  ]) {
    show(timeline, revision);
    while (checks.length > 0) await endCheck('valid');
    assert.ok(show(timeline, revision), 'one valid verdict is enough');
  }
}

test('[safety] a header counts only after a verdict on the history that the client still has', () =>
  forSeeds(20, runSeed));
