/** Which snapshots are slowed down. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { paced } from '../../actors/raft/snapshot-pace.js';
import type { NodePorts } from '../../actors/ports.js';
import { index, memberId, term } from '../../machines/common/raft-types.js';
import { memberOf } from '../store/kv-steps.js';

const configuration = {
  voters: [memberOf(1n, 'voter')],
  learners: [memberOf(2n, 'new'), { ...memberOf(3n, 'voter'), replaces: memberId(1n) }],
};

/** The time that four pieces take on a clock that only timers move. */
async function waited_ms(to: bigint, writesPerPiece: number, log_bytes = 0): Promise<number> {
  let now_ms = 0;
  const setTimeout = (fn: () => void, delay_ms: number): void => {
    now_ms += delay_ms;
    fn();
  };
  const ports = { clock: { now_ms: () => now_ms, setTimeout }, log: { last: 7, bytes: log_bytes } };
  const piece = new Uint8Array(256 * 1024);
  const mark = { index: index(7), term: term(1), configuration };
  const plain = { mark, size_bytes: 0, next: () => Promise.resolve(piece), close: () => Promise.resolve() };
  const source = paced(plain, memberId(to), ports as unknown as NodePorts);
  for (let number = 0; number < 4; number++) {
    ports.log.last += writesPerPiece;
    assert.equal(await source.next(), piece);
  }
  return now_ms;
}

test('a snapshot is paced only for a new member, while clients write and the log is short', async () => {
  assert.ok((await waited_ms(2n, 1)) > 0);
  assert.equal(await waited_ms(2n, 0), 0, 'no writes');
  assert.equal(await waited_ms(2n, 1, 2 ** 28), 0, 'a long log');
  assert.equal(await waited_ms(1n, 1), 0, 'a voter');
  assert.equal(await waited_ms(3n, 1), 0, 'a replacement');
});
