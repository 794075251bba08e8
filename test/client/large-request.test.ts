/** Sending a request in pieces: its pace, and when it stops. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sendLarge } from '../../client/connection/large-request.js';
import { EMPTY } from '../../common/base/bytes.js';
import type { ClientLink } from '../../transport/ports/link.js';
import { turn } from './manual-clock.js';
import { scriptedLink } from './scripted-link.js';

const MiB = 1024 * 1024;

// Unpaced, a large request and its retry exceed what NATS keeps for a member, and cost it its connection.
test('pieces wait for a member that does not read, and stop when the request is no longer wanted', async () => {
  let sent_bytes = 0;
  let confirm = (): void => undefined;
  let isWanted = true;
  const link: ClientLink = {
    ...scriptedLink(),
    publish: (_, { length }) => (sent_bytes += length) > 0,
    request: (subject, { length }) => {
      sent_bytes += length;
      return new Promise(
        (resolve) => (confirm = () => resolve({ subject, body: EMPTY, headers: new Map(), reply: 's' })),
      );
    },
  };
  const request = { subject: 'c.batch', body: new Uint8Array(30 * MiB), headers: new Map<string, string>() };
  const sender = { goesOn: () => isWanted, send: () => assert.fail('complete'), refused: () => assert.fail('refused') };
  const sending = sendLarge(link, request, 1_000, sender);
  const sentAfterConfirming = async (): Promise<number> => {
    confirm();
    await turn();
    return Math.round(sent_bytes / MiB);
  };
  assert.deepEqual([await sentAfterConfirming(), await sentAfterConfirming()], [3, 6]);
  isWanted = false;
  assert.equal(await sentAfterConfirming(), 6);
  await sending;
});
