/** `--auth-token jwt`: the setting, and which tokens a member accepts for how long. */
import assert from 'node:assert/strict';
import { generateKeyPairSync, type KeyObject } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Tokens } from '../../actors/shared/services/tokens.js';
import { openJwt } from '../../server/auth/jwt.js';
import { realClock } from '../../server/system/clock.js';
import { instantSecrets } from '../../test-kit/testing/simulated/instant-secrets.js';
import { principalOf } from '../../common/api/principal.js';
import { hasTokenEnded } from '../../machines/permission-checks.js';
import type { KvStore } from '../../store/ports.js';
import { AuthTable } from '../../store/tables/auth-table.js';
import { clusterOf } from '../store/kv-steps.js';
import { temporaryDirectory } from '../support/directories.js';
import { enableAuth, OWNER } from './accounts.js';

const directory = temporaryDirectory();

function written(name: string, { privateKey, publicKey }: Record<'privateKey' | 'publicKey', KeyObject>): string {
  const file = join(directory, name);
  writeFileSync(file, privateKey.export({ type: 'pkcs8', format: 'pem' }));
  writeFileSync(`${file}.pub`, publicKey.export({ type: 'spki', format: 'pem' }));
  return file;
}

const rsa = written('rsa', generateKeyPairSync('rsa', { modulusLength: 2048 }));
const ec = written('ec', generateKeyPairSync('ec', { namedCurve: 'P-256' }));
const ed = written('ed', generateKeyPairSync('ed25519'));
const secret = written('secret', generateKeyPairSync('ed25519'));
const RS256 = `sign-method=RS256,priv-key=${rsa}`;
const user = { ...OWNER, proof: 'password', password_revision: 3, index: 9 } as const;

function member(options: string, cluster = 1n) {
  const jwt = openJwt(`jwt,${options}`, { warn: () => undefined });
  const time = { now_ms: Date.now() };
  const clock = { ...realClock, wall_ms: () => time.now_ms };
  const ports = { secrets: { ...instantSecrets, jwt }, clock, kv: {} as KvStore };
  const tokens = new Tokens(ports, 86_400_000);
  tokens.join(clusterOf(cluster));
  const identify = (token = '') => tokens.identify(principalOf(token));
  const accepts = (token?: string): boolean => identify(token).type === 'user';
  return { time, tokens, identify, accepts, sign: jwt?.sign, logIn: () => tokens.logIn(user, 7, true) };
}

test("each method accepts its own tokens, and no other method's", () => {
  const keys = Object.entries({ HS256: secret, RS256: rsa, PS384: rsa, ES256: ec, EdDSA: ed });
  const members = keys.map(([method, key]) => member(`sign-method=${method},priv-key=${key}`));
  for (const signer of members)
    for (const each of members) assert.equal(each.accepts(signer.logIn().jwt), each === signer);
});

test('both tokens of a login end after the ttl although they are used, and with a restore', () => {
  const { time, logIn, accepts, identify } = member(`${RS256},ttl=1h`);
  const { token, jwt } = logIn();
  assert.deepEqual([token, jwt].map(member(RS256, 2n).accepts), [false, false]);
  time.now_ms += 3_598_000;
  assert.deepEqual([token, jwt].map(identify), [user, user]);
  time.now_ms += 2_000;
  assert.deepEqual([token, jwt].map(accepts), [false, false]);
});

test('an expired token finishes a download, and begins none', () => {
  const { time, logIn, tokens } = member(`${RS256},ttl=1h`);
  const principal = principalOf(logIn().jwt);
  const unused = principalOf(logIn().token);
  assert.deepEqual(tokens.identify(principal, 'snapshot.begin'), user);
  time.now_ms += 3_600_000;
  for (const op of ['snapshot.read', 'snapshot.end'] as const) assert.deepEqual(tokens.identify(principal, op), user);
  assert.equal(tokens.identify(unused, 'snapshot.read'), unused);
  assert.equal(tokens.identify(principal, 'snapshot.begin'), principal);
});

test('a public key verifies tokens from elsewhere, and signs none', () => {
  const { accepts, identify, logIn } = member(`sign-method=RS256,pub-key=${rsa}.pub`);
  assert.throws(logIn, /verify-only/);
  const signed = (claims: object) => member(RS256).sign?.({ username: 'owner', revision: 7, ...claims });
  assert.ok(accepts(signed({})));
  const misnamed = [{ username: '\ud800' }, { username: 'root', quorate: member(RS256).logIn().token }];
  for (const claims of [{ exp: 1 }, { nbf: 2 ** 40 }, { username: 1 }, { revision: '7' }, { quorate: '' }, ...misnamed])
    assert.ok(!accepts(signed(claims)), JSON.stringify(claims));
  const auth = new AuthTable();
  enableAuth(auth);
  const ended = () => [2, 7, 8].map((revision) => hasTokenEnded(auth, identify(signed({ revision }))));
  assert.deepEqual(ended(), [true, false, false]);
  auth.notes.setDisabled({ index: 20, revision: 8 });
  assert.deepEqual(ended(), [true, true, false]);
});

test('a setting that cannot be obeyed is refused', () => {
  for (const [options, error] of [
    ['sign-method=none', /sign-method is "none"/],
    ['sign-method=HS256', /file with the secret/],
    ['sign-method=RS256', /priv-key, pub-key or both/],
    [`${RS256},ttl=5`, /ttl is "5"/],
    [`${RS256},ttl`, /option 3 must have the form/],
    [`${RS256},${RS256}`, /set twice/],
    [`${RS256}.missing`, /can be read \(ENOENT/],
    [`${RS256}.pub`, /a PEM key of that type/],
    [`${RS256},pub-key=${ec}.pub`, /pub-key does not match priv-key/],
    [`sign-method=ES384,priv-key=${ec}`, /cannot be used with sign-method/],
    [`sign-method=RS256,pub-key=${ed}.pub`, /cannot be used with sign-method/],
  ] as const)
    assert.throws(() => member(options), error);
});
