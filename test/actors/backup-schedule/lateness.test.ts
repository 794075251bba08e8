/** Whether the archive may trust a member's time for an entry, after random ticks, stalls, reads and elections. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Lateness } from '../../../actors/backup-schedule/archive/lateness.js';
import type { NodePorts } from '../../../actors/shared/ports.js';
import { limits } from '../../../common/limits.js';
import type { EffectOf, Entry } from '../../../common/raft-types.js';
import { makeRandom, oneOf } from '../../store/random-operations.js';

const TICK_MS = 100;
const DELAY_MS = 1_000;
const LAST_INDEX = 1_000_000;

test('[safety] a follower is on time only after a prompt read, until its status changes or it stalls', async () => {
  const random = makeRandom(1);
  let now_ms = 0;
  let ticked_ms = -Infinity;
  let status = { role: 'follower', term: 1, leader: 1n as bigint | null };
  let read: (PromiseWithResolvers<void> & { readonly began_ms: number; readonly status: object }) | null = null;
  let isCurrent = false;
  const hasStalled = (): boolean => now_ms - ticked_ms > TICK_MS + DELAY_MS;
  const ports = { clock: { now_ms: () => now_ms }, log: { last: LAST_INDEX } } as NodePorts;
  const lateness = new Lateness(ports, TICK_MS, () => {
    read = { ...Promise.withResolvers<void>(), began_ms: now_ms, status };
    return read.promise;
  });
  const report = (): void => lateness.noteStatus(status as EffectOf<'reportStatus'>);

  const tick = (): void => {
    isCurrent &&= !hasStalled();
    ticked_ms = now_ms;
    const before = read;
    lateness.tick();
    const needsRead = status.role === 'follower' && status.leader !== null && !isCurrent && before === null;
    assert.equal(read !== before, needsRead);
  };
  const wait = (): void => void (now_ms += oneOf(random, [TICK_MS, TICK_MS, DELAY_MS, 2 * DELAY_MS]));
  const elect = (): void => {
    const role = oneOf(random, ['follower', 'follower', 'leader', 'learner']);
    status = { role, term: status.term + 1, leader: oneOf(random, [1n, 1n, null]) };
    isCurrent = false;
    report();
  };
  const endRead = (): void => {
    if (read === null) return;
    const succeeds = random(4) > 0;
    isCurrent = succeeds && read.status === status && now_ms - read.began_ms < DELAY_MS;
    if (succeeds) read.resolve();
    else read.reject(new Error('no leader'));
    read = null;
  };

  report();
  for (let step = 0; step < 2_000; step++) {
    oneOf(random, [tick, tick, tick, wait, endRead, endRead, elect])();
    await new Promise(setImmediate);
    const backlog = limits.entries_per_apply_max + random(2);
    const entry = { index: LAST_INDEX - backlog, term: status.term - random(2) } as Entry;
    const isBehind: boolean = !isCurrent || hasStalled() || backlog > limits.entries_per_apply_max;
    const expected: boolean = status.role === 'leader' ? entry.term < status.term : isBehind;
    assert.equal(lateness.isLate(entry), expected, `step ${step}`);
  }
});
