/** A watcher's initial state, which comes in pages while heartbeats pass and members are lost. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type WatchResponse, watchResponse } from '../../../common/api/watch-types.js';
import { fromText, toText } from '../../../common/base/bytes.js';
import { createChance } from '../../../test-kit/testing/simulated/random.js';
import { forSeeds } from '../../support/seeds.js';
import { benchOf } from '../client-of.js';
import { turn } from '../manual-clock.js';
import { putAt } from './model-member.js';

const KEYS = ['k1', 'k2', 'k3', 'k4', 'k5'];
const START = 10;

function putOf(key: string) {
  const { event, prev_kv } = putAt(2);
  return { event: { ...event, kv: { ...event.kv, key: fromText(key) } }, prev_kv };
}

async function runSeed(seed: number): Promise<void> {
  const chance = createChance(seed);
  const { client, link, clock } = await benchOf();
  const watcher = client.watch('k', { prefix: true, initialState: true });
  const received: unknown[] = [];
  watcher.on('put', ({ kv }) => void received.push(toText(kv.key)));
  await turn();
  let stream = link.opened.pop() ?? assert.fail('no stream');
  let number = 0;
  let latest = START;
  let unsent = KEYS;

  const respond = (at: number, fields: Partial<WatchResponse>): void => {
    number++;
    stream.send({ number, heartbeat: null, responses: [watchResponse([stream.create.watch_id], at, fields)] }, latest);
  };
  const heartbeat = (): void =>
    stream.send({ number, heartbeat: { leader: true, behind: [] }, responses: [] }, ++latest);
  const sendPage = (): void => {
    const events = unsent.slice(0, chance.below(1, 3)).map(putOf);
    unsent = unsent.slice(events.length);
    respond(START, { events, initial: true, more: unsent.length > 0 });
  };
  const loseMember = async (): Promise<void> => {
    number++;
    heartbeat();
    for (let tries = 0; link.opened.length === 0 && tries < 100; tries++) await clock.pass(200);
    stream = link.opened.pop() ?? assert.fail('no new stream');
    const { initial_state, initial_after, start_revision } = stream.create;
    assert.deepEqual([initial_state, start_revision], [true, START], 'the rest is of the same revision');
    unsent = KEYS.filter((key) => key > (toText(initial_after) ?? ''));
    number = 0;
    respond(latest, { created: true });
  };

  respond(START, { created: true });
  while (unsent.length > 0) {
    await turn();
    assert.ok(watcher.revision <= (received.length === 0 ? 0 : START), 'an incomplete state holds the revision back');
    await chance.pick([sendPage, sendPage, heartbeat, loseMember])();
  }
  heartbeat();
  await turn();
  assert.deepEqual([received, watcher.revision], [KEYS, latest]);
  await client.close();
}

test('[safety] each key of the initial state comes once, and only then does the revision advance', () =>
  forSeeds(20, runSeed));
