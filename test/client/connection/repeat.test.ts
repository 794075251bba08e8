/** Which failures a recipe's request outlasts, for each kind of patience. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { causedBy, OutdatedUsersError } from '../../../client/connection/errors.js';
import { Lines } from '../../../client/connection/send/ordered-writes.js';
import { repeat } from '../../../client/connection/send/repeat.js';
import type { ConnectionState } from '../../../client/connection/state.js';
import { HIDDEN, type HiddenOptions, type Patience } from '../../../client/hidden.js';
import { errorOf, limitError, overloadError, type QuorateError } from '../../../common/api/errors.js';
import { only } from '../../model/replace.js';
import { follow } from '../client-of.js';
import { manualClock } from '../manual-clock.js';

const overRate = limitError(1, 'over the rate');
const foreign = errorOf('ClusterIDMismatch');
const FAILURES = {
  overRate,
  neverAllowed: limitError(0, 'none at all'),
  noLeader: errorOf('NoLeader'),
  inDoubt: errorOf('Timeout', true),
  foreign,
  oldPassword: causedBy(errorOf('AuthFailed'), new OutdatedUsersError()),
  wrongPassword: errorOf('AuthFailed'),
  noLease: errorOf('LeaseNotFound'),
};

function stage() {
  const clock = manualClock();
  const history = { generation: 0, objection: undefined as QuorateError | undefined };
  const state = only<ConnectionState>({ clock, lines: new Lines(clock), history: history as never });
  const groups: unknown[] = [];
  /** A request that fails so often, and then succeeds. */
  const begin = (patience: Patience, error: Error, failures = 1) => {
    const sent_ms: number[] = [];
    const send = async (options: HiddenOptions): Promise<void> => {
      groups.push(options[HIDDEN]?.group);
      if (sent_ms.push(clock.now_ms()) <= failures) throw error;
    };
    return { sent_ms, outcome: follow(repeat(state, patience, {}, send)) };
  };
  return { clock, history, groups, begin };
}

const ROWS: Readonly<Record<string, readonly [Patience, readonly (keyof typeof FAILURES)[]]>> = {
  'a plain call': [{ outlastsOutages: false }, ['overRate']],
  'a wait': [{ outlastsOutages: true }, ['overRate', 'noLeader', 'inDoubt', 'foreign', 'oldPassword']],
  'a commit': [{ outlastsOutages: true, isOnce: true }, ['overRate', 'noLeader', 'foreign', 'oldPassword']],
  'an aborted wait': [{ outlastsOutages: true, signal: AbortSignal.abort() }, []],
  'a call at its deadline': [{ outlastsOutages: true, deadline_ms: 0 }, []],
};

for (const [name, [patience, outlasted]] of Object.entries(ROWS)) {
  test(`[safety] ${name} is repeated after ${outlasted.join(', ') || 'nothing'}`, async () => {
    for (const line of [undefined, 'line']) {
      for (const [failure, error] of Object.entries(FAILURES)) {
        const { clock, begin } = stage();
        const { sent_ms, outcome } = begin({ ...patience, line }, error);
        await clock.pass(1_000);
        const isRepeated = outlasted.some((each) => each === failure);
        assert.deepEqual([outcome.state, sent_ms.length], isRepeated ? ['ok', 2] : ['failed', 1], failure);
      }
    }
  });
}

test('[safety] no request is repeated in another history', async () => {
  for (const [failure, error] of Object.entries(FAILURES)) {
    for (const after_ms of [undefined, 10]) {
      const { clock, history, begin } = stage();
      const { sent_ms, outcome } = begin({ outlastsOutages: true }, error);
      if (after_ms !== undefined) await clock.pass(after_ms);
      history.generation++;
      await clock.pass(1_000);
      assert.deepEqual([outcome.state, sent_ms.length], ['failed', 1], failure);
    }
  }
});

test('a request fails at once while the client objects to the history that answers', async () => {
  const { clock, history, begin } = stage();
  history.objection = errorOf('Timeout');
  const { outcome } = begin({ outlastsOutages: true }, foreign);
  await clock.pass(0);
  assert.equal(outcome.error, foreign);
});

test('under overload the pauses grow to seconds, and in an outage they stay short', async () => {
  const { clock, begin } = stage();
  const calls = [overloadError(), FAILURES.oldPassword, FAILURES.noLeader].map((error) =>
    begin({ outlastsOutages: true }, error, 12),
  );
  await clock.pass(60_000);
  const longest = calls.map(({ sent_ms }) => Math.max(...sent_ms.map((ms, at) => ms - (sent_ms[at - 1] ?? ms))));
  assert.deepEqual(
    longest.map((ms) => (ms <= 100 ? 'short' : ms >= 2_000 && ms <= 4_000 ? 'seconds' : ms)),
    ['seconds', 'seconds', 'short'],
  );
});

test('a write that gives up in its line is never sent, and holds up no other', async () => {
  const { clock, begin } = stage();
  const stop = new AbortController();
  const patience = { outlastsOutages: false, line: 'line' };
  const first = begin(patience, overRate, 4);
  await clock.pass(0);
  const late = begin({ ...patience, deadline_ms: clock.now_ms() + 50 }, overRate, 0);
  const aborted = begin({ ...patience, signal: stop.signal }, overRate, 0);
  const last = begin(patience, overRate, 0);
  const elsewhere = begin({ ...patience, line: 'other' }, overRate, 0);
  await clock.pass(60);
  stop.abort();
  assert.deepEqual([late.outcome.error, elsewhere.outcome.state, last.sent_ms], [overRate, 'ok', []]);
  await clock.pass(10_000);
  assert.deepEqual([aborted.outcome.error?.code, aborted.sent_ms, late.sent_ms], ['Canceled', [], []]);
  assert.deepEqual([last.outcome.state, last.sent_ms], ['ok', first.sent_ms.slice(-1)]);
});

test('no later write joins a group that a member rejects, and a limit of 0 makes none wait', async () => {
  for (const error of [FAILURES.neverAllowed, causedBy(errorOf('Timeout', true), overRate)]) {
    const { clock, groups, begin } = stage();
    // It pauses after its failure, and so keeps the line.
    begin({ outlastsOutages: true, line: 'line' }, FAILURES.noLeader);
    begin({ outlastsOutages: false, line: 'line' }, error);
    await clock.pass(0);
    begin({ outlastsOutages: false, line: 'line' }, error, 0);
    assert.deepEqual([groups.length, groups[0] === groups[1], groups[1] === groups[2]], [3, true, false]);
  }
});
