/** The log index that new writes get, among headers of the leader, of lagging members and of replicas. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Call, type Submission } from '../../../client/connection/call.js';
import { ClusterIdentity } from '../../../client/connection/cluster-identity.js';
import { SeenLog } from '../../../client/connection/seen-log.js';
import { refreshIndex } from '../../../client/connection/send/log-index.js';
import type { SendQueue } from '../../../client/connection/send/send-queue.js';
import { WaitingCalls } from '../../../client/connection/send/waiting-calls.js';
import type { ConnectionState } from '../../../client/connection/state.js';
import { ANONYMOUS } from '../../../common/api/principal.js';
import type { Header } from '../../../common/api/store-types.js';
import { type ClusterId, index, type MemberId } from '../../../common/raft-types.js';
import { type Chance, createChance } from '../../../test-kit/testing/simulated/random.js';
import { only } from '../../model/replace.js';
import { forSeeds } from '../../support/seeds.js';
import { manualClock } from '../manual-clock.js';

const OURS = 1n as ClusterId;
const FOREIGN = 2n as ClusterId;
const HEADER: Header = { cluster_id: OURS, member_id: 1n as MemberId, revision: 1, raft_term: 1, raft_index: 1 };

/** A call that may have been sent before, and may have an index already. */
function randomCall(chance: Chance, number: number): Call {
  const submission = only<Submission>({ write: chance.happens(0.8), options: undefined, attempted: undefined });
  const terms = { number, principal: ANONYMOUS, bytes: 1, budget_ms: 1, now_ms: 0 };
  const call = new Call(submission, terms, only({}));
  if (chance.happens(0.3)) call.useIndex(1, 'seen');
  return Object.defineProperty(call, 'sends', { value: chance.pick([0, 0, 1]) });
}

function runSeed(seed: number): void {
  const chance = createChance(seed);
  const clock = manualClock();
  const log = new SeenLog(clock, false);
  const identity = new ClusterIdentity();
  identity.pin(OURS);
  let seen = { index: 0, current_ms: -Infinity };

  const respond = (step: number): void => {
    const source = chance.pick(['leader', 'follower', 'replica']);
    const raft_index = index(step + chance.below(1, 10));
    const age = source === 'replica' ? { age_ms: chance.pick([0, 5_000]) } : {};
    log.noteIndex({ ...HEADER, raft_index, ...age }, source !== 'follower');
    seen.index = Math.max(seen.index, raft_index);
    if (source === 'leader') seen.current_ms = clock.now_ms();
  };
  const forget = (): void => {
    log.forget();
    seen = { index: 0, current_ms: -Infinity };
  };
  const send = (step: number): void => {
    const near = { cluster: chance.pick([OURS, OURS, FOREIGN]), commit: index(step + chance.below(1, 10)) };
    const waiting = new WaitingCalls();
    for (const number of [1, 2]) waiting.add(randomCall(chance, number));
    const isOld = clock.now_ms() - seen.current_ms > 1_000;
    const expected = waiting.all.map(({ write, since, sends }) => {
      // A write that the leader has rejected for its index needs the leader's own.
      const takesNearIndex = isOld && near.cluster === OURS && write && since < 0 && sends === 0;
      return takesNearIndex ? Math.max(near.commit, seen.index) : since;
    });
    const state = only<ConnectionState>({ log, identity, localCommit: () => near });
    const queue = only<SendQueue>({ waiting, isThrottled: false, destination: only({}), indexRead: only({}) });
    const outcome = refreshIndex(state, queue, clock.now_ms());
    const given = waiting.all.map(({ since }) => since);
    assert.deepEqual(given, expected);
    const mustWait = isOld && waiting.all.some(({ write, since }) => write && since < 0);
    assert.equal(outcome, mustWait ? 'awaited' : 'usable');
  };

  for (let step = 0; step < 200; step++) {
    clock.stall(chance.pick([1, 400]));
    chance.pick([respond, respond, respond, send, send, send, forget])(step);
    assert.deepEqual([log.index, log.indexAge(clock.now_ms())], [seen.index, clock.now_ms() - seen.current_ms]);
  }
}

test("only the leader's recent index serves every write, and a near member's serves only a first attempt", () =>
  forSeeds(10, runSeed));
