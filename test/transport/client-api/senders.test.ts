/** Which writes over NATS may pass those of others. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ANY_SENDER, namedSender, readOrigin, withSender } from '../../../common/api/origin.js';
import { originsIn } from '../../../transport/client-api/headers.js';
import { Senders } from '../../../transport/client-api/senders.js';
import { losesSender, writeOrigins } from '../../../transport/wire/origins.js';

const INBOX = '_INBOX.Q2ZLW0YB8S7KDT4MFIRST1';
const AFTER_A_MOVE = '_INBOX.Q2ZLW0YB8S7KDT4MSECOND';
const RELEASED = { Client: 'app.js[7]|10.0.0.1', Pieces: 'yes', Connection: 'abc' };
const WITH_ONE_RESPONSE = { ...RELEASED, Connection: '' };

function senderOf(inbox: string, headers: Record<string, string>, senders = new Senders()) {
  const header = (name: string) => headers[name.replace('Quorate-', '')] ?? '';
  const body = Uint8Array.of(0x80);
  const message = { endpoint: 'batch', term: null, body, inbox, header, reply: () => true } as const;
  return senders.of(message, originsIn(message)(0));
}

test('a write names its sender with any reply subject, or with none', () => {
  const inboxes = [INBOX, '_INBOX', ''];
  for (const inbox of inboxes) assert.equal(senderOf(inbox, { Sender: 'abc' }), namedSender('abc'));
  const unnamed = inboxes.map((inbox) => senderOf(inbox, {}));
  assert.deepEqual(unnamed, ['FIRST1', ANY_SENDER, ANY_SENDER]);
});

test('a released client counts as named only on its own connection, and keeps its sender', () => {
  const senders = new Senders();
  assert.equal(senderOf(INBOX, RELEASED, senders), namedSender('abc'));
  assert.equal(senderOf(INBOX, WITH_ONE_RESPONSE, senders), namedSender('abc'));
  assert.equal(senderOf(AFTER_A_MOVE, RELEASED, senders), namedSender('abc'));

  const nextLeader = new Senders();
  for (const headers of [WITH_ONE_RESPONSE, RELEASED]) assert.equal(senderOf(INBOX, headers, nextLeader), 'FIRST1');

  assert.equal(senderOf('_INBOX.0123456789abcdef012345', RELEASED), '012345');
  assert.equal(senderOf('_INBOX.0123456789012345678901', RELEASED), '678901');
  for (const other of [{ Client: 'app' }, { Client: 'sender=app' }, { Pieces: '' }, { Unordered: 'yes' }]) {
    assert.equal(senderOf(INBOX, { ...RELEASED, ...other }), 'FIRST1');
  }
});

test('a replica passes a named sender on, and the client is shown as before', () => {
  const sender = namedSender('a name, | that is longer than the limit, |');
  for (const origin of ['|', 'FIRST1|app', `FIRST1|${'n'.repeat(40)}|${'a'.repeat(47)}`]) {
    const forwarded = withSender(origin, sender);
    assert.equal(senderOf(INBOX, { ...RELEASED, For: writeOrigins([{ origin: forwarded }]) }), sender);
    assert.deepEqual(readOrigin(forwarded), readOrigin(origin));
  }
});

test('a batch has to be split only if a named sender does not fit into its headers', () => {
  const requests = Array.from({ length: 100 }, (_, n) => ({ origin: withSender('||', namedSender(`${n}`)) }));
  const few = requests.slice(0, 20);
  assert.deepEqual([losesSender(requests, 1e6), losesSender(few, 1e6), losesSender(few, 0)], [true, false, true]);
});
