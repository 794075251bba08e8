/** [safety] A listener that needs users serves nobody while auth is disabled. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorOf } from '../../../common/api/errors.js';
import { ANONYMOUS, type Principal } from '../../../common/api/principal.js';
import { guardUsers } from '../../../transport/etcd-api/auth/users-guard.js';
import { newConnection } from '../../../transport/etcd-api/connections.js';
import { type Caller, noopListener, type Service, type Streaming } from '../../../transport/etcd-api/service-types.js';
import { manualClock, turn } from '../../client/manual-clock.js';

const TOKEN = { type: 'token', token: 'token' } as Principal;
const CLOSED = 'FailedPrecondition';

function guarded(isAuthEnabled?: () => boolean, name = 'etcdserverpb.KV') {
  const clock = manualClock();
  /** `enabled` is null without a quorum. */
  const state = { enabled: false as boolean | null, checks: 0, events: [] as string[] };
  const request = () => {
    state.checks++;
    const result = { op: 'auth.status', body: { enabled: state.enabled } };
    return state.enabled === null ? Promise.reject(errorOf('Timeout')) : Promise.resolve({ result });
  };
  const note = (event: string): void => void state.events.push(event);
  const serve = () => Promise.resolve({});
  const service: Service = guardUsers({ cluster: { request } as never, clock, isAuthEnabled })({
    name,
    unary: { Put: serve, Status: serve },
    streams: {
      Watch: () => ({
        ...noopListener,
        received: note,
        finished: () => note('finished'),
        closed: () => note('closed'),
      }),
    },
  });
  const connection = newConnection(undefined, ANONYMOUS, true);
  const call = (principal = ANONYMOUS, method = 'Put') =>
    service.unary[method]?.({} as never, { principal, connection } as Caller).then(
      () => 'served',
      ({ code }: { code: string }) => code,
    );
  const end: Streaming['end'] = (error) => note(error?.code ?? 'ended');
  const streaming = { principal: ANONYMOUS, connection, pause: () => undefined, resume: () => undefined, end };
  return {
    clock,
    state,
    call,
    open: () => service.streams['Watch']?.(streaming as unknown as Streaming) ?? assert.fail(),
  };
}

test('while auth is disabled, only the status and the health service are open', async () => {
  const { call } = guarded();
  assert.deepEqual([await call(), await call(TOKEN), await call(TOKEN)], [CLOSED, CLOSED, CLOSED]);
  assert.equal(await call(ANONYMOUS, 'Status'), 'served');
  assert.equal(await guarded(undefined, 'grpc.health.v1.Health').call(), 'served');
});

test('a gateway shares its checks, and relies on the last one only briefly, and only for tokens', async () => {
  const { clock, state, call } = guarded();
  state.enabled = true;
  assert.deepEqual(
    [...(await Promise.all([call(), call(TOKEN)])), await call(TOKEN), state.checks],
    ['served', 'served', 'served', 1],
  );
  state.enabled = false;
  assert.deepEqual([await call(), await call(TOKEN)], [CLOSED, CLOSED]);
  state.enabled = true;
  await call();
  state.enabled = false;
  await clock.pass(500);
  assert.equal(await call(TOKEN), CLOSED);
});

test('without a quorum, a gateway serves only if auth was last seen enabled', async () => {
  const { state, call } = guarded();
  const outcomes = [];
  for (const enabled of [null, true, null, false, null]) {
    state.enabled = enabled;
    outcomes.push(await call());
  }
  assert.deepEqual(outcomes, ['Unavailable', 'served', 'served', CLOSED, 'Unavailable']);
});

test('a node trusts its own state if auth is enabled there, and otherwise asks each time', async () => {
  let isEnabled = true;
  const { state, call } = guarded(() => isEnabled);
  assert.deepEqual([await call(), state.checks], ['served', 0]);
  [isEnabled, state.enabled] = [false, true];
  assert.equal(await call(TOKEN), 'served');
  state.enabled = false;
  assert.equal(await call(TOKEN), CLOSED);
});

test('a stream keeps the order of its messages, and ends at the first one after auth is disabled', async () => {
  const { state, open } = guarded();
  state.enabled = true;
  const [stream, finishing] = [open(), open()];
  for (const message of ['a', 'b']) stream.received(message as never);
  finishing.received('c' as never);
  finishing.finished();
  await turn();
  state.enabled = false;
  stream.received('d' as never);
  await turn();
  stream.closed();
  assert.deepEqual(state.events, ['a', 'b', 'c', 'finished', CLOSED, 'closed']);
});
