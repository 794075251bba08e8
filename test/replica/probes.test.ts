/** A replica's probes, on a link that answers them late and in any order. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Probes } from '../../replica/core/probes.js';
import { createChance } from '../../test-kit/testing/simulated/random.js';
import { follow } from '../client/client-of.js';
import { manualClock, turn } from '../client/manual-clock.js';
import { forSeeds } from '../support/seeds.js';

async function runSeed(seed: number): Promise<void> {
  const chance = createChance(seed);
  const clock = manualClock();
  const inFlight: (() => void)[] = [];
  const calls: { readonly written: number; readonly outcome: ReturnType<typeof follow<number>> }[] = [];
  let written = 0;
  /** For how long this process has run since the link last showed life, while a probe was in flight. */
  let silent_ms = 0;
  const probes = new Probes(clock, () => {
    const revision = written;
    return new Promise((resolve) => inFlight.push(() => resolve(revision)));
  });

  const read = (): void => void calls.push({ written: ++written, outcome: follow(probes.revision()) });
  const answer = (): void => {
    if (inFlight.length === 0) return;
    inFlight.splice(chance.below(0, inFlight.length), 1)[0]?.();
    silent_ms = 0;
  };
  const receiveData = (): void => {
    probes.noteData();
    silent_ms = 0;
  };
  const wait = (): void => {
    for (let ticks = chance.pick([1, 40]); ticks > 0; ticks--) {
      clock.stall(100);
      probes.tick();
      if (inFlight.length > 0) silent_ms += 100;
    }
  };
  const freeze = (): void => {
    clock.stall(60_000);
    probes.tick();
    // The first half second could be an ordinary delay.
    if (inFlight.length > 0) silent_ms += 500;
  };
  // With fewer answers than reads, the probes reach their limit.
  const answers = seed % 2 === 0 ? [answer] : [answer, answer, answer, answer];

  for (let step = 0; step < 150; step++) {
    chance.pick([read, read, read, ...answers, receiveData, wait, freeze])();
    await turn();
    assert.ok(inFlight.length <= 16, 'the probes in flight are bounded');
    assert.equal(probes.isSilent, silent_ms > probes.patience_ms, `after ${silent_ms} ms of silence`);
  }
  while (inFlight.length > 0) {
    answer();
    await turn();
  }
  for (const call of calls) assert.ok((call.outcome.value ?? -1) >= call.written, 'a probe shows every earlier write');
}

test('[safety] a probe is never older than its caller, and only an unanswered one shows an outage', () =>
  forSeeds(10, runSeed));
