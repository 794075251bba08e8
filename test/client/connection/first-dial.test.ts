/** How long `connect` waits for a NATS server. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clientClock } from '../../../client/clock.js';
import { connect, ConnectError } from '../../../client/index.js';
import type { Clock } from '../../../common/base/clock.js';
import { withListener } from '../../support/listener.js';

test('with waitForNatsMs, connect dials again until that time is up', async (t) => {
  const { server, address } = await withListener(t);
  server.on('connection', (socket) => socket.destroy());
  for (const [waitForNatsMs, expected] of [
    [undefined, []],
    [1_200, [500, 500, 200]],
  ] as const) {
    const pauses: number[] = [];
    // Only the pauses move this clock, and they take no time.
    const clock: Clock = {
      ...clientClock,
      now_ms: () => pauses.reduce((sum, pause_ms) => sum + pause_ms, 0),
      setTimeout: (run, delay_ms) => {
        const isPause = delay_ms === 500 || delay_ms === 200;
        return isPause
          ? clientClock.setTimeout(() => (pauses.push(delay_ms), run()), 0)
          : clientClock.setTimeout(run, delay_ms);
      },
    };
    const connecting = connect(address, { waitForNatsMs, clock });
    await assert.rejects(connecting, { constructor: ConnectError, code: 'Unavailable' });
    assert.deepEqual(pauses, expected);
  }
});

test('it does not wait out a refusal, and the wait must be a time', async (t) => {
  const { server, address } = await withListener(t);
  let dials = 0;
  server.on('connection', (socket) => {
    dials++;
    socket.write('INFO {"version":"2.11.0","auth_required":true,"headers":true,"proto":1,"max_payload":1048576}\r\n');
    socket.once('data', () => socket.end("-ERR 'Authorization Violation'\r\n")).on('error', () => undefined);
  });
  await assert.rejects(connect(address, { token: 'wrong', waitForNatsMs: 2_000 }), { code: 'Unauthenticated' });
  await assert.rejects(connect(address, { waitForNatsMs: -1 }), { code: 'InvalidArgument' });
  assert.equal(dials, 1);
});
