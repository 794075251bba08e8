/** Which writes over NATS may pass those of others. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ANY_SENDER, namedSender, readOrigin, withSender } from '../../../common/api/origin.js';
import { originsIn } from '../../../transport/client-api/headers.js';
import { senderIn } from '../../../transport/client-api/senders.js';
import { losesSender, writeOrigins } from '../../../transport/wire/origins.js';

const INBOX = '_INBOX.Q2ZLW0YB8S7KDT4MFIRST1';

function senderOf(inbox: string, headers: Record<string, string>) {
  const header = (name: string) => headers[name.replace('Quorate-', '')] ?? '';
  const body = Uint8Array.of(0x80);
  const message = { endpoint: 'batch', term: null, body, inbox, header, reply: () => true } as const;
  return senderIn(message, originsIn(message)(0));
}

test('a write names its sender with any reply subject, or with none', () => {
  const inboxes = [INBOX, '_INBOX', ''];
  for (const inbox of inboxes) assert.equal(senderOf(inbox, { Sender: 'abc' }), namedSender('abc'));
  const unnamed = inboxes.map((inbox) => senderOf(inbox, {}));
  assert.deepEqual(unnamed, ['FIRST1', ANY_SENDER, ANY_SENDER]);
});

test('a replica passes a named sender on, and the client is shown as before', () => {
  const sender = namedSender('a name, | that is longer than the limit, |');
  for (const origin of ['|', 'FIRST1|app', `FIRST1|${'n'.repeat(40)}|${'a'.repeat(47)}`]) {
    const forwarded = withSender(origin, sender);
    assert.equal(senderOf(INBOX, { For: writeOrigins([{ origin: forwarded }]) }), sender);
    assert.deepEqual(readOrigin(forwarded), readOrigin(origin));
  }
});

test('a batch has to be split only if a named sender does not fit into its headers', () => {
  const requests = Array.from({ length: 100 }, (_, n) => ({ origin: withSender('||', namedSender(`${n}`)) }));
  const few = requests.slice(0, 20);
  assert.deepEqual([losesSender(requests, 1e6), losesSender(few, 1e6), losesSender(few, 0)], [true, false, true]);
});
