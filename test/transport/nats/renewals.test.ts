/** Renewing subscriptions costs a healthy cluster nothing. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { connect } from 'nats';
import { EMPTY } from '../../../common/base/bytes.js';
import { resubscribe } from '../../../transport/nats/dial/socket-io.js';
import { NatsLink } from '../../../transport/nats/link/nats-link.js';
import { NO_HEADERS } from '../../../transport/wire/codec.js';
import { manualClock } from '../../client/manual-clock.js';
import { startNatsCluster } from '../../process/support/nats-server.js';

const servers = await startNatsCluster(2, { config: () => 'max_subscriptions: 2' });
const url = servers.urls[0] ?? '';
const [own, other] = await Promise.all([connect({ servers: url }), connect({ servers: url })]);
after(async () => {
  await Promise.all([own.close(), other.close()]);
  await servers.stop();
});

test('[safety] a queue group gets each message once while it is renewed, also at the limit', async () => {
  let received = 0;
  const echoes = own.subscribe('echo', { callback: () => undefined });
  const writes = own.subscribe('write', { queue: 'leader', callback: () => void received++ });
  await own.flush();
  for (let round = 0; round < 20; round++) {
    for (let each = 0; each < 2_000; each++) other.publish('write');
    for (let each = 0; each < 50; each++) resubscribe(own);
    await other.flush();
    await own.flush();
  }
  assert.equal(received, 40_000);
  for (const each of [echoes, writes]) each.unsubscribe();
});

test('a client renews its inbox after a long silence, and not after a slow response', async (t) => {
  other.subscribe('slow', { callback: (_, message) => void message.respond('late') });
  await other.flush();
  const clock = manualClock();
  const link = new NatsLink(clock);
  t.after(() => link.close());
  link.attach(own, 'inbox');
  const subscribe = t.mock.method(own, 'subscribe');
  const noteSilence = (): void => link.unserved('slow', '', () => true);
  noteSilence();
  await link.request('slow', EMPTY, NO_HEADERS, 1_000);
  clock.stall(60_000);
  noteSilence();
  assert.equal(subscribe.mock.callCount(), 0);
  clock.stall(5_000);
  noteSilence();
  assert.equal(subscribe.mock.callCount(), 1);
  await link.request('slow', EMPTY, NO_HEADERS, 1_000);
});
