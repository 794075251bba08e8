/** When reads are served, while read indexes, applied entries, elections, timeouts and restarts come in any order. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PendingReads } from '../../../actors/requests/reads/pending-reads.js';
import type { Reader } from '../../../actors/requests/reads/reader.js';
import { errorOf, isError } from '../../../common/api/errors.js';
import type { Principal } from '../../../common/api/principal.js';
import { type Epoch, EPOCH_CHANCE, index, type ReadId } from '../../../common/raft-types.js';
import { createChance } from '../../../test-kit/testing/simulated/random.js';
import type { Answer, PendingRequest } from '../../../transport/ports/client-api.js';
import { only } from '../../model/replace.js';
import { rangeRequest } from '../../store/kv-steps.js';
import { forSeeds } from '../../support/seeds.js';
import { testPorts } from '../test-ports.js';

type Context = ConstructorParameters<typeof PendingReads>[0];
const TIMEOUT_MS = 40;

interface OpenRead {
  /** The index that the read must see, as far as that is known yet. */
  readonly needs: () => number;
  readonly end_ms: number;
}

function runSeed(seed: number): void {
  const chance = createChance(seed);
  const ports = testPorts();
  const open = new Map<PendingRequest, OpenRead>();
  const rounds: { readonly id: ReadId; readonly commit: number }[] = [];
  /** The writes that reads of the same message follow. They get their indexes when they are proposed. */
  const gatheredWrites: { index: ReturnType<typeof index> | null }[] = [];
  const log = { last: 0, commit: 0, applied: 0, beforeRestart: 0 };
  let epoch = 0;
  let now_ms = 0;

  const tryToServe = (pending: PendingRequest): boolean => {
    const read = open.get(pending) ?? assert.fail('a read has one outcome');
    assert.ok(log.applied >= read.needs(), 'a read sees all that it must');
    return open.delete(pending);
  };
  const start = (): PendingReads => {
    epoch += EPOCH_CHANCE;
    const context: Context = {
      ports,
      system: only({ get: () => undefined }),
      status: only({ leader: null }),
      self: only({ epoch: epoch as Epoch }),
      committed: index(log.beforeRestart),
    };
    return new PendingReads(context, only<Reader>({ tryToServe, running: only({ size: 0 }) }), index(log.applied));
  };
  let reads = start();

  const newRead = (needs: () => number, after_index = 0): PendingRequest => {
    const loggedIn = chance.pick([0, 0, log.commit]);
    const end_ms = now_ms + TIMEOUT_MS;
    const answer = (given: Answer): void => {
      assert.ok(open.delete(pending), 'a read has one outcome');
      if (!given.ok && isError(given.error, 'Timeout')) assert.ok(now_ms >= end_ms, 'no read times out early');
    };
    const principal = { type: 'user', index: loggedIn } as Principal;
    const request = { op: 'kv.range', body: rangeRequest('k') } as const;
    const pending = { request, principal, id: null, timeout_ms: TIMEOUT_MS, term: null, after_index, answer };
    open.set(pending, { needs: () => Math.max(needs(), loggedIn, log.beforeRestart), end_ms });
    return pending;
  };
  const readLocally = (): void => {
    const seen = chance.pick([0, log.commit]);
    const pending = newRead(() => seen, seen);
    reads.addLocal(pending, now_ms);
  };
  const readLinearizably = (): void => {
    const { commit } = log;
    const write: (typeof gatheredWrites)[number] | null = chance.happens(0.3) ? { index: null } : null;
    if (write !== null) gatheredWrites.push(write);
    const pending = newRead(() => (write === null ? commit : (write.index ?? Infinity)));
    reads.addLinearizable(pending, now_ms, write);
  };
  const beginRound = (writesWait = chance.happens(0.5)): void => {
    if (!writesWait) for (const write of gatheredWrites.splice(0)) write.index = index(++log.last);
    const id = reads.takeGathered(now_ms, writesWait);
    if (id !== null) rounds.push({ id, commit: log.commit });
  };
  const endRound = (): void => {
    // The response may be repeated, also after a restart.
    const round = chance.happens(0.3) ? rounds[0] : rounds.at(-chance.below(1, 3));
    if (round !== undefined) reads.receiveReadIndex(round.id, index(round.commit));
  };
  const commit = (): void => {
    log.commit++;
    log.last = Math.max(log.last, log.commit);
  };
  const apply = (upTo = chance.below(log.applied, log.commit + 1)): void => {
    log.applied = upTo;
    reads.advanceTo(index(upTo));
  };
  const expire = (): void => {
    beginRound(false);
    reads.expire(now_ms);
    for (const { end_ms } of open.values()) assert.ok(end_ms > now_ms, 'no read outlasts its timeout');
  };
  const restart = (): void => {
    open.clear();
    log.beforeRestart = Math.max(log.beforeRestart, log.applied);
    log.applied = Math.max(0, log.applied - 3);
    reads = start();
  };
  const changeLeader = (): void => reads.cancel(rounds.slice(-2).map(({ id }) => id));
  const stall = (): void => reads.rejectAwaitingState(errorOf('NoLeader'));
  const usual = [readLocally, readLinearizably, readLinearizably, beginRound, endRound, commit, apply];

  for (; now_ms < 400; now_ms++) {
    chance.pick(chance.happens(0.1) ? [expire, restart, changeLeader, stall] : usual)();
    assert.equal(reads.size, open.size, 'exactly the open reads count against the limit');
  }
  beginRound(false);
  for (const round of rounds) reads.receiveReadIndex(round.id, index(round.commit));
  apply(log.last);
  assert.equal(open.size, 0, 'no read waits for a state that is there');
}

test('[safety] a read sees earlier writes, its own message and its login, and has one outcome in time', () =>
  forSeeds(30, runSeed));
