/** The age of a copy that lags, under slow probes, writes that it misses, and restarts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Age } from '../../replica/core/age.js';
import type { ReplicaStore } from '../../store/replica/replica-store.js';
import { createChance } from '../../test-kit/testing/simulated/random.js';
import { manualClock } from '../client/manual-clock.js';
import { only } from '../model/replace.js';
import { forSeeds } from '../support/seeds.js';

async function runSeed(seed: number): Promise<void> {
  const chance = createChance(seed);
  const clock = manualClock();
  const file = {
    contact_ms: 0,
    noteContact: (contact_ms: number): void => void (file.contact_ms = contact_ms),
    forgetContact: async (): Promise<void> => file.noteContact(0),
  };
  const store = only<ReplicaStore>({ hasCopy: true, file: file as ReplicaStore['file'] });
  /** When the cluster made each revision. */
  const written_ms = [0];
  const revisions = { copied: 0, writtenHere: 0 };
  const open = () => new Age(store, clock, () => revisions.copied);
  let age = open();
  let probes: (() => void)[] = [];

  const write = (): number => written_ms.push(clock.now_ms()) - 1;
  const writeHere = (): Promise<void> => {
    revisions.writtenHere = write();
    return age.noteMissedWrite();
  };
  const beginProbe = (): void => {
    const [revision, began_ms] = [written_ms.length - 1, age.now_ms()];
    probes.push(() => age.noteProbe(revision, began_ms));
  };
  const endProbe = (): void => probes.shift()?.();
  const copy = (): void => {
    revisions.copied = Math.min(written_ms.length - 1, revisions.copied + chance.below(1, 3));
    age.noteWrite();
  };
  const restart = (): void => {
    age.save();
    age = open();
    probes = [];
  };

  for (let step = 0; step < 200; step++) {
    clock.stall(chance.pick([1, 300]));
    await chance.pick([write, writeHere, beginProbe, beginProbe, endProbe, endProbe, copy, copy, restart])();
    if (age.ms === null) continue;
    assert.ok(revisions.copied >= revisions.writtenHere, 'a copy that lacks a write of its site has no age');
    const lacking_ms = clock.now_ms() - (written_ms[revisions.copied + 1] ?? Infinity);
    assert.ok(age.ms >= lacking_ms, 'a copy is at least as old as the first write that it lacks');
  }
  clock.stall(1);
  beginProbe();
  while (probes.length > 0) endProbe();
  while (revisions.copied < written_ms.length - 1) copy();
  assert.equal(age.ms, 0);
}

test('[safety] a copy never passes for newer than it is, and is new once it has caught up', () =>
  forSeeds(10, runSeed));
