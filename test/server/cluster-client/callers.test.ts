/** In whose name a node passes a call on, and whether NATS permits the call. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  ANONYMOUS,
  MEMBER,
  type Principal,
  principalOf,
  userBy,
  type UserPrincipal,
} from '../../../common/api/principal.js';
import { atOwnNode, certifiedCallers, outlivingToken } from '../../../server/cluster-client/certified-callers.js';
import { permissionsOf } from '../../../server/cluster-client/permissions.js';
import { LinkError } from '../../../transport/ports/link.js';
import { manualClock, turn } from '../../client/manual-clock.js';
import { scriptedLink } from '../../client/scripted-link.js';

const anna = userBy('certificate', 'anna');
const TOKEN = principalOf('given');
const tokenOf = (principal: Principal) => (principal.type === 'token' ? principal.token : principal.type);

/** A node that takes every token for `identified`, and has these tokens to sign. */
function nodeOf(identified: Principal, tokens: (string | null)[] = []) {
  const vouchedFor: UserPrincipal[] = [];
  const vouchFor = (user: UserPrincipal): string | null => {
    vouchedFor.push(user);
    return tokens.shift() ?? null;
  };
  return { vouchedFor, vouchFor, identify: () => identified };
}

test("a certificate's user travels in the newest token that the node has signed", () => {
  const overNats = certifiedCallers(nodeOf(anna, [null, 'first', 'second', null]));
  const sent = overNats(anna);
  assert.deepEqual([sent, sent, sent, sent].map(tokenOf), ['', 'first', 'second', 'second']);
  assert.equal(overNats(anna), sent);
  assert.equal(atOwnNode(sent), anna);
  const bob = userBy('certificate', 'bob');
  assert.equal(atOwnNode(overNats(bob)), bob);
  for (const other of [ANONYMOUS, MEMBER, TOKEN]) {
    assert.equal(overNats(other), other);
    assert.equal(atOwnNode(other), other);
  }
});

test("[safety] a watcher outlives a valid token as that token's user, with the revision of its password", () => {
  const user: UserPrincipal = { ...anna, proof: 'password', password_revision: 7, index: 40 };
  const node = nodeOf(user, [null, 'signed']);
  const sent = outlivingToken(node, TOKEN);
  assert.deepEqual([sent, sent].map(tokenOf), ['given', 'signed']);
  assert.deepEqual([...node.vouchedFor, atOwnNode(sent)], [user, user, user]);
});

test('[safety] the node vouches for no foreign JWT, no invalid token, and no caller without a token', () => {
  for (const identified of [{ ...anna, jwt_revision: 3 }, { ...anna, jwt_revision: 0 }, TOKEN, ANONYMOUS])
    assert.equal(outlivingToken(nodeOf(identified), TOKEN), TOKEN);
  for (const caller of [ANONYMOUS, anna]) assert.equal(outlivingToken(nodeOf(anna), caller), caller);
});

test('[safety] each subject has its own verdict, and silence permits only if NATS has answered a ping', async () => {
  const clock = manualClock();
  const nats = { says: 'timeout' as LinkError['reason'], pongs: false, probes: 0 };
  const request = async (): Promise<never> => {
    nats.probes++;
    await turn();
    throw new LinkError(nats.says, nats.says);
  };
  const check = () => (nats.pongs ? Promise.resolve() : Promise.reject(new Error('no pong')));
  const verdictOn = permissionsOf({ link: { ...scriptedLink(), request, check }, clock });
  const steps: [subject: string, passed_ms: number, LinkError['reason'], pongs: boolean, string | undefined][] = [
    ['a', 0, 'timeout', false, 'timeout'],
    ['a', 0, 'disconnected', true, 'disconnected'],
    ['a', 0, 'timeout', true, undefined],
    ['b', 0, 'denied', true, 'denied'],
    ['a', 1_000, 'denied', false, 'denied'],
    ['a', 1_000, 'timeout', true, undefined],
  ];
  for (const [at, [subject, passed_ms, says, pongs, expected]] of steps.entries()) {
    Object.assign(nats, { says, pongs });
    clock.stall(passed_ms);
    const [first, second] = [verdictOn(subject), verdictOn(subject)];
    assert.deepEqual([(await first)?.reason, (await second)?.reason, nats.probes], [expected, expected, at + 1]);
  }
});
