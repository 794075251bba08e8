/** Errors over NATS say whether to retry, and explain a text that misleads. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { badRequest, busyError, errorOf, isRetryable, noMemoryForWatcher } from '../../../common/api/errors.js';
import { errorReason, limitError, overloadError } from '../../../common/api/errors.js';
import { outcomeError } from '../../../client/connection/errors.js';
import type { Fields } from '../../../common/decoding/msgpack-decode.js';
import { readError, writeAnswer } from '../../../transport/wire/responses.js';
import { plainCluster } from './plain-client.js';

test('a misleading text keeps its wording, and gets a detail', async (t) => {
  const { call, attempt, cluster } = await plainCluster(t, 3);
  for (const value of ['1', '2', '3']) await call('kv.put', { key: 'k', value });
  await call('kv.compact', { revision: 3 });
  await call('lock.lock', { name: 'job' });
  const [leader, follower] = [cluster.member('leader').name, cluster.member('follower').name];
  const cases = [
    ['kv.range', { key: 'k', revision: 2 }, /has been compacted$/, false, /valid revisions are 3 to 5/],
    ['kv.range', { key: 'k', revision: 9 }, /is a future revision$/, false, /valid revisions are 3 to 5/],
    ['kv.compact', { revision: 3 }, /has been compacted$/, false, /compact at are 4 to 5/],
    ['election.leader', { name: 'vacant' }, /^election: no leader$/, true, /no candidates/],
    ['lease.revoke', { id: 'ff' }, /decimal string/, false, /in decimal it is "255"/],
    ['lease.revoke', { id: '1234' }, /lease not found$/, false, /decimal/],
    [`member.${follower}.kv.put`, { key: 'k' }, /not leader$/, false, new RegExp(`${leader} leads.*quorate.kv.put`)],
    ['lock.lock', { name: 'job' }, /context deadline exceeded$/, true, /another client held the lock/],
  ] as const;
  for (const [endpoint, body, message, retry, detail] of cases) {
    const { error } = await attempt(endpoint, body);
    assert.match(error?.message ?? '', message);
    assert.equal(error?.retry, retry, error?.message);
    assert.match(error.detail ?? '', detail);
  }
});

test('only transient errors are retryable', () => {
  const passing = [errorOf('Timeout'), errorOf('NotLeader'), noMemoryForWatcher(), busyError('full; retry later')];
  const final = [errorOf('NoSpace'), errorOf('AnswerTooLarge'), errorOf('InvalidAuthToken'), badRequest('x; retry')];
  assert.deepEqual(passing.filter(isRetryable), passing);
  assert.deepEqual(final.filter(isRetryable), []);
});

test('a caller gets the reason of a refusal whatever its words, and also from a member of 0.11.0', () => {
  const refusals = {
    limit: limitError(5, 'the rule for prefix "a/" allows 5 watchers'),
    'zero-limit': limitError(0, 'the rule for prefix "a/" allows 0 watchers'),
    overload: overloadError(),
    'watcher-memory': noMemoryForWatcher(),
    busy: busyError('full; retry later'),
  };
  const received = (fields: Fields) => outcomeError({ write: true, possibleDeliveries: 1 }, readError(fields));
  for (const [expected, error] of Object.entries(refusals)) {
    const { reason = null, ...earlier } = writeAnswer({ ok: false, error })['error'] as Fields;
    const reworded = received({ ...earlier, reason, message: 'no' });
    assert.deepEqual([reworded.refusal, isRetryable(reworded)], [expected, expected !== 'zero-limit']);
    assert.equal(errorReason(received(earlier)), expected);
    assert.equal(errorReason(received({ ...earlier, reason: 'of a later version' })), expected);
  }
});
