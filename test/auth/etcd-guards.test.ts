/** What the etcd API does about its callers before their requests reach the cluster. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ErrorName, errorOf, errors } from '../../common/api/errors.js';
import { ANONYMOUS, type Principal, principalOf } from '../../common/api/principal.js';
import { guardLogins } from '../../transport/etcd-api/auth/login-guard.js';
import { refusalOfRequest } from '../../transport/etcd-api/auth/refusals.js';
import { renewalsOver } from '../../transport/etcd-api/auth/renewals.js';
import { guardUsers } from '../../transport/etcd-api/auth/users-guard.js';
import type { Answered, ClusterPort } from '../../transport/etcd-api/cluster-port.js';
import { NAMELESS, newConnection } from '../../transport/etcd-api/connections.js';
import { type Caller, noopListener, type Service, type Streaming } from '../../transport/etcd-api/service-types.js';
import { readRequest } from '../../transport/wire/requests.js';
import { manualClock, turn } from '../client/manual-clock.js';
import { only } from '../model/replace.js';
import { OWNER } from './accounts.js';

const TOKEN = principalOf('token');
const ignore = (): void => undefined;
const answered = (op: string, body: object) => Promise.resolve({ result: { op, body } } as unknown as Answered);
const outcomeOf = (call: Promise<unknown> | undefined) =>
  call?.then(
    () => 'ok',
    ({ message }: Error) => (message.includes('serves nobody') ? 'closed' : message),
  );

/** A service whose stream notes its messages, and the error that ends it. */
function recording(name = 'Any') {
  const seen: unknown[] = [];
  const method = () => Promise.resolve({});
  const Watch = () => ({ ...noopListener, received: (message: never) => void seen.push(message) });
  const service: Service = { name, unary: { Put: method, Status: method }, streams: { Watch } };
  const callerOf = (principal: Principal, needsUsers = true) =>
    only<Streaming>({
      principal,
      connection: newConnection(undefined, ANONYMOUS, needsUsers),
      pause: ignore,
      resume: ignore,
      end: (error) => void seen.push(error?.code),
    });
  return { seen, service, callerOf };
}

/** `enabled` is what the cluster says; null if it has no quorum. */
function guarded(isAuthEnabled?: () => boolean, name?: string) {
  const clock = manualClock();
  const state = { enabled: false as boolean | null, asked: 0 };
  const request = () => {
    state.asked++;
    const { enabled } = state;
    return enabled === null ? Promise.reject(errorOf('NoLeader')) : answered('auth.status', { enabled });
  };
  const { seen, service, callerOf } = recording(name);
  const { unary, streams } = guardUsers({ cluster: only<ClusterPort>({ request }), clock, isAuthEnabled })(service);
  const call = (principal: Principal, method = 'Put', needsUsers = true) =>
    outcomeOf(unary[method]?.({} as never, callerOf(principal, needsUsers)));
  return { clock, state, seen, call, open: () => streams['Watch']?.(callerOf(ANONYMOUS)) };
}

test('[safety] a listener that needs users serves only probes while auth is disabled', async () => {
  const { state, call } = guarded();
  const outcomes = [call(ANONYMOUS), call(TOKEN), call(TOKEN, 'Status'), call(ANONYMOUS, 'Put', false)];
  assert.deepEqual([await Promise.all(outcomes), state.asked], [['closed', 'closed', 'ok', 'ok'], 1]);
  assert.equal(await call(TOKEN), 'closed');
  assert.equal(await guarded(undefined, 'grpc.health.v1.Health').call(ANONYMOUS), 'ok');
});

test('[safety] a gateway trusts its last check briefly for a token, and for all without a quorum', async () => {
  const { clock, state, call } = guarded();
  const steps: [enabled: boolean | null, passed_ms: number, Principal, string][] = [
    [null, 0, TOKEN, errors.NoLeader.message],
    [true, 0, ANONYMOUS, 'ok'],
    [null, 9_000, ANONYMOUS, 'ok'],
    [false, 499, TOKEN, 'ok'],
    [false, 1, TOKEN, 'closed'],
    [null, 0, TOKEN, errors.NoLeader.message],
    [true, 0, TOKEN, 'ok'],
    [false, 0, ANONYMOUS, 'closed'],
  ];
  for (const [at, [enabled, passed_ms, principal, expected]] of steps.entries()) {
    state.enabled = enabled;
    clock.stall(passed_ms);
    assert.equal(await call(principal), expected, `step ${at}`);
  }
});

test("[safety] a member's own state opens its listener, and the cluster's word holds for one call", async () => {
  let isEnabled = true;
  const { state, call } = guarded(() => isEnabled);
  assert.deepEqual([await call(ANONYMOUS), state.asked], ['ok', 0]);
  isEnabled = false;
  state.enabled = true;
  assert.equal(await call(TOKEN), 'ok');
  state.enabled = false;
  assert.equal(await call(TOKEN), 'closed');
});

test('[safety] a stream gets its messages in order after the check, and none after `auth disable`', async () => {
  const { state, seen, open } = guarded();
  const stream = open();
  for (const [enabled, messages] of [
    [true, [1, 2]],
    [true, [3]],
    [false, [4, 5]],
  ] as const) {
    state.enabled = enabled;
    for (const message of messages) stream?.received(message as never);
    await turn();
  }
  assert.deepEqual(seen, [1, 2, 3, 'FailedPrecondition']);
});

test("the watch of a certificate's user waits until the node runs", async () => {
  const { seen, service, callerOf } = recording();
  const { promise: started, resolve: start } = Promise.withResolvers<undefined>();
  const { streams } = guardLogins(service, started);
  for (const principal of [OWNER, ANONYMOUS]) streams['Watch']?.(callerOf(principal)).received(principal.type as never);
  start(undefined);
  await turn();
  assert.deepEqual(seen, ['anonymous', 'user']);
});

test('[safety] only a certificate passes a health check without a user, and it reads no key', async () => {
  const method = (_: unknown, { principal }: Caller) =>
    principal.type === 'member' ? Promise.resolve({}) : Promise.reject(errorOf('UserEmpty'));
  const service = { name: 'Any', unary: { Range: method, MemberList: method, MemberAdd: method }, streams: {} };
  const { unary } = guardLogins(service, undefined);
  const cases: [string, Principal, key: string, ErrorName | null][] = [
    ['Range', NAMELESS, 'health', 'PermissionDenied'],
    ['Range', NAMELESS, 'other', 'UserEmpty'],
    ['Range', ANONYMOUS, 'health', 'UserEmpty'],
    ['MemberList', NAMELESS, '', null],
    ['MemberList', OWNER, '', null],
    ['MemberList', ANONYMOUS, '', 'UserEmpty'],
    ['MemberList', TOKEN, '', 'UserEmpty'],
    ['MemberAdd', NAMELESS, '', 'UserEmpty'],
  ];
  for (const [name, principal, key, error] of cases) {
    const call = unary[name]?.({ key: Buffer.from(key) } as never, { principal } as Caller);
    assert.equal(await outcomeOf(call), error === null ? 'ok' : errors[error].message, name);
  }
});

test("a new user's empty name is not taken for the caller's", () => {
  const refusalOf = (name: string) =>
    refusalOfRequest(readRequest('auth.useradd', { name }), OWNER, errorOf('UserEmpty'));
  assert.deepEqual(['', 'ann'].map(refusalOf), [errorOf('UserEmpty'), errorOf('NoLeader')]);
});

test('a token is renewed at any member that accepts it, also while the members cannot be listed', async () => {
  let refusals: Record<string, ErrorName> = {};
  const asked: string[] = [];
  const request: ClusterPort['request'] = ({ op }, { member = '', principal }) => {
    const refusal = refusals[op === 'cluster.list' ? 'list' : member];
    if (refusal !== undefined) return Promise.reject(errorOf(refusal));
    if (op === 'cluster.list') {
      assert.equal(principal.type, 'member');
      return answered(op, { members: ['n1', '', 'n2'].map((name) => ({ name })) });
    }
    asked.push(`${member} ${principal.type}`);
    return answered(op, { token: member });
  };
  const renewals = renewalsOver({ request }, 'n1');
  const steps: [typeof refusals, string][] = [
    [{}, 'n1'],
    [{ n1: 'InvalidAuthToken' }, 'n2'],
    [{ n1: 'NoLeader', list: 'NoLeader' }, 'n2'],
    [{ n1: 'NoLeader', n2: 'InvalidAuthToken' }, errors.InvalidAuthToken.message],
    [{ n1: 'NoLeader', n2: 'Timeout' }, errors.NoLeader.message],
  ];
  for (const [given, expected] of steps) {
    refusals = given;
    const { token } = await renewals.renew(TOKEN).catch(({ message }: Error) => ({ token: message }));
    assert.equal(token, expected);
  }
  refusals = {};
  asked.length = 0;
  renewals.extend(TOKEN);
  await turn();
  assert.deepEqual(asked, ['n1 token', 'n2 token']);
});
