/** bcrypt in its worker thread, root's own token, and the thresholds for a certificate's expiry. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errors } from '../../common/api/errors.js';
import { isCritical, isWarningDue } from '../../common/auth/expiry.js';
import { readToken } from '../../common/auth/tokens.js';
import { limits } from '../../common/limits.js';
import { DAY_MS } from '../../common/text/durations.js';
import { rootToken } from '../../server/auth/as-root.js';
import { openSecrets } from '../../server/auth/secrets.js';
import { ROOT_USER } from '../store/random-operations.js';

const { hash, compare } = openSecrets(null, 5);

test('[safety] a password fits only its own hash, whatever else is compared before or meanwhile', async () => {
  const passwords = ['first', 'second'];
  const hashes = await Promise.all(passwords.map((password) => hash(password)));
  for (const each of hashes) assert.match(each, /^\$2b\$05\$/);
  for (let round = 0; round < 2; round++) {
    const compared = hashes.flatMap((each) => passwords.map((password) => compare(password, each)));
    assert.deepEqual(await Promise.all(compared), [true, false, false, true]);
  }
});

test('equal logins share one comparison, others are bounded, and a rejected one may be repeated', async () => {
  const given = await hash('right');
  const many = (passwordAt: (at: number) => string) =>
    Array.from({ length: limits.bcrypt_waiting_max }, (_, at) => compare(passwordAt(at), given));
  const wrong = many((at) => `wrong ${at}`);
  await assert.rejects(compare('right', given), { message: errors.RequestTooManyRequests.message });
  assert.ok(!(await Promise.all(wrong)).includes(true));
  assert.ok((await Promise.all([...many(() => 'right'), compare('right', given)])).every(Boolean));
});

test('a job that ends the thread fails with those behind it, and the next one starts another', async () => {
  const given = await hash('right');
  const ends = await Promise.allSettled([compare('right', 'x'.repeat(60)), compare('right', given)]);
  assert.deepEqual(new Set(ends.map(({ status }) => status)), new Set(['rejected']));
  assert.equal(await compare('right', given), true);
});

test("the peer key makes root's token, which needs no password and outlives `auth disable`", () => {
  const sign = (): string => 'signature';
  assert.deepEqual(readToken(rootToken(sign, 5), sign), { user: ROOT_USER, expires_ms: 5 });
  assert.equal(rootToken(null), '');
});

test("a certificate's expiry is due some days before, or for a short-lived one in a share of its lifetime", () => {
  for (const [isDue, lifetime_days, days] of [
    [isWarningDue, 365, 14],
    [isWarningDue, 8, 2],
    [isCritical, 365, 2],
    [isCritical, 8, 1],
  ] as const) {
    const verdicts = [0, 1].map((less_ms) => isDue(days * DAY_MS - less_ms, lifetime_days * DAY_MS));
    assert.deepEqual(verdicts, [false, true]);
  }
});
