/** When a request that names no member is sent again, because NATS may have given it to a silent one. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Client } from '../../../client/index.js';
import { LinkError } from '../../../transport/ports/link.js';
import { headerNames } from '../../../transport/wire/codec.js';
import { benchOf, follow } from '../client-of.js';
import { sleep } from '../manual-clock.js';

/** The call gets no response, and neither do the probes that `isSilent` chooses. */
async function afterSilence(call: (client: Client) => Promise<unknown>, isSilent: (probe: number) => boolean) {
  const { client, link, clock } = await benchOf();
  const { request } = link;
  let probes = 0;
  link.request = async (subject, body, headers, timeout_ms) => {
    if (!headers.has(headerNames.probe) || !isSilent(probes++)) return request(subject, body, headers, timeout_ms);
    await sleep(clock, timeout_ms);
    throw new LinkError('timeout', 'timeout');
  };
  follow(call(client));
  await clock.pass(900);
  await client.close();
  return { sends: link.sent.length, probes };
}

const login = (client: Client) => client.auth.authenticate('anna', 'pw');
const oneInThree = (probe: number): boolean => probe % 3 === 0;

test('a late request is sent again for as long as only some members respond', async () => {
  const { sends, probes } = await afterSilence(login, oneInThree);
  assert.deepEqual([sends, probes <= 30], [3, true]);
});

test('it is not sent again if all members respond, or none', async () => {
  for (const isSilent of [false, true]) assert.equal((await afterSilence(login, () => isSilent)).sends, 1);
});

test('a request to a named member, one to the leader and a defragmentation are not drawn again', async () => {
  for (const call of [
    (client: Client) => client.maintenance.status('n2'),
    (client: Client) => client.maintenance.moveLeader(2n),
    (client: Client) => client.maintenance.defragment(),
  ]) {
    assert.equal((await afterSilence(call, oneInThree)).sends, 1, String(call));
  }
});
