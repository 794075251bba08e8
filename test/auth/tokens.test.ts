/** Tokens are issued and used at a member that remembers only a few, against a model of when each expires. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Tokens } from '../../actors/shared/services/tokens.js';
import { principalOf, userBy } from '../../common/api/principal.js';
import type { Accounts } from '../../common/auth/accounts.js';
import type { ClusterId } from '../../common/raft-types.js';
import type { KvStore } from '../../store/ports.js';
import { instantSecrets } from '../../test-kit/testing/simulated/instant-secrets.js';
import { createChance } from '../../test-kit/testing/simulated/random.js';
import { only } from '../model/replace.js';
import { withLimits } from '../simulation/engine/small-limits.js';
import { forSeeds } from '../support/seeds.js';

const TTL_MS = 1_000;
const REMEMBERED = 8;

interface Issued {
  readonly token: string;
  readonly name: string;
  readonly signed_ms: number;
  /** The expiry that its uses have earned. Null until it is used. */
  extended_ms: number | null;
  mayBeForgotten: boolean;
}

function runSeed(seed: number): void {
  const chance = createChance(seed);
  let now_ms = 1_700_000_000_000;
  const kv = only<KvStore>({ auth: only<Accounts>({ isInUse: true }) as KvStore['auth'] });
  const tokens = new Tokens({ secrets: instantSecrets, kv, clock: { wall_ms: () => now_ms } }, TTL_MS);
  tokens.join(1n as ClusterId);
  const certified = userBy('certificate', 'certified');
  const issued: Issued[] = [];

  const issue = (name: string): void => {
    const ttl_ms = chance.pick([TTL_MS, TTL_MS, 3 * TTL_MS]);
    const token = tokens.issue(userBy('certificate', name), ttl_ms);
    issued.push({ token, name, signed_ms: now_ms + ttl_ms, extended_ms: null, mayBeForgotten: false });
  };
  const use = (used: Issued): void => {
    const { token, name, signed_ms, extended_ms, mayBeForgotten } = used;
    const op = chance.pick(['kv.put', 'snapshot.begin', 'snapshot.read'] as const);
    const principal = tokens.identify(principalOf(token), op);
    const isValid = now_ms < (extended_ms ?? signed_ms);
    if (principal.type !== 'user') return assert.ok(!isValid || (mayBeForgotten && now_ms >= signed_ms), 'it holds');
    assert.equal(principal.name, name);
    if (!isValid) return assert.ok(extended_ms !== null && op === 'snapshot.read', 'it has expired');
    used.extended_ms = Math.max(signed_ms, now_ms + TTL_MS);
    used.mayBeForgotten = false;
    // The half that expires last is always remembered.
    for (const each of issued) {
      const later = issued.filter((other) => (other.extended_ms ?? 0) >= (each.extended_ms ?? Infinity));
      each.mayBeForgotten ||= later.length > REMEMBERED / 2;
    }
  };

  for (let step = 0; step < 150; step++) {
    now_ms += chance.pick([0, 50, 50, 250]);
    if (step === 0 || chance.happens(0.2)) issue(`user ${step}`);
    else use(chance.pick(issued.slice(-chance.pick([3, 8]))));
  }
  for (let step = 0; step < 10; step++) {
    now_ms += chance.pick([100, 400, 1_000]);
    assert.equal(tokens.identify(principalOf(tokens.vouchFor(certified) ?? '')).type, 'user');
  }
}

test('a token holds until it is signed to, or for its TTL after a use, and no longer', () =>
  withLimits({ tokens_remembered_max: REMEMBERED }, () => forSeeds(10, runSeed)));

test('[safety] no token that was used or vouched for outlives its cluster, or a jump of the time', () => {
  let now_ms = 1_700_000_000_000;
  const auth = { isInUse: false };
  const kv = only<KvStore>({ auth: auth as KvStore['auth'] });
  const tokens = new Tokens({ secrets: instantSecrets, kv, clock: { wall_ms: () => now_ms } }, TTL_MS);
  const user = userBy('certificate', 'certified');
  const holds = (token: string | null): boolean => tokens.identify(principalOf(token ?? '')).type === 'user';
  tokens.join(1n as ClusterId);
  assert.equal(tokens.vouchFor(user), null);
  auth.isInUse = true;
  const old = tokens.vouchFor(user);
  assert.ok(holds(old));
  tokens.join(2n as ClusterId);
  const current = tokens.vouchFor(user);
  assert.deepEqual([old, current].map(holds), [false, true]);
  now_ms -= TTL_MS;
  assert.notEqual(tokens.vouchFor(user), current);
});
