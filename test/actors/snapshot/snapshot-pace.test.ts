/** Which snapshots are slowed down. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { paced } from '../../../actors/snapshot/offers.js';
import { index, memberId, term } from '../../../common/raft-types.js';
import { manualClock } from '../../client/manual-clock.js';
import { memberOf } from '../../store/kv-steps.js';
import { testPorts } from '../test-ports.js';

const configuration = {
  voters: [memberOf(1n, 'voter')],
  learners: [memberOf(2n, 'new'), { ...memberOf(3n, 'voter'), replaces: memberId(1n) }],
};

/** The time that four pieces take on a clock that only timers move. */
async function waited_ms(to: bigint, writesPerPiece: number, log_bytes = 0): Promise<number> {
  const clock = manualClock();
  let waited = 0;
  const setTimeout = (run: () => void, delay_ms: number): void => {
    waited += delay_ms;
    clock.stall(delay_ms);
    run();
  };
  let last = index(7);
  const log = {
    bytes: log_bytes,
    get last() {
      return last;
    },
  };
  const piece = new Uint8Array(256 * 1024);
  const mark = { index: index(7), term: term(1), configuration };
  const plain = { mark, size_bytes: 0, next: () => Promise.resolve(piece), close: () => Promise.resolve() };
  const source = paced(plain, memberId(to), testPorts({ clock: { ...clock, setTimeout }, log }));
  for (let number = 0; number < 4; number++) {
    last = index(last + writesPerPiece);
    assert.equal(await source.next(), piece);
  }
  return waited;
}

test('a snapshot is paced only for a new member, while clients write and the log is short', async () => {
  assert.ok((await waited_ms(2n, 1)) > 0);
  assert.equal(await waited_ms(2n, 0), 0, 'no writes');
  assert.equal(await waited_ms(2n, 1, 2 ** 28), 0, 'a long log');
  assert.equal(await waited_ms(1n, 1), 0, 'a voter');
  assert.equal(await waited_ms(3n, 1), 0, 'a replacement');
});
