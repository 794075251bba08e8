/** What a node passes on from a NATS client to its own server. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { clientFilter } from '../../server/own-nats/client-filter.js';
import { Guests } from '../../server/own-nats/guests.js';
import { DENIED_QUEUE } from '../../server/own-nats/server-config.js';

const through = (chunks: readonly Buffer[]): Promise<string> =>
  text(Readable.from(chunks).pipe(clientFilter([{ shared: () => 'shared', direct: 'direct' }])));

/** Whole, and byte by byte. */
async function expectPassed(sent: string, expected = sent): Promise<void> {
  assert.equal(await through([Buffer.from(sent)]), expected);
  assert.equal(await through([...Buffer.from(sent)].map((byte) => Buffer.of(byte))), expected);
}

test('messages pass unchanged, whatever they hold', async () => {
  const body = 'é\r\nSUB _INBOX.app.> 1\r\n';
  const bytes = Buffer.byteLength(body);
  await expectPassed(`PUB à ${bytes}\r\n${body}\r\nHPUB a b 2 ${bytes}\r\n${body}\r\nPUB a 0\r\n\r\nPING\r\n`);
});

test("a client subscribes to its own inbox, and to no wildcard over others'", async () => {
  const random = 'A1'.repeat(11);
  for (const end of [random, `${random}.*`, `${random}.>`, `team.${random}.*`, 'mine.*', 'a*.b'])
    await expectPassed(`SUB _INBOX.app.${end} 1\r\nSUB quorate.events.> workers 2\r\nUNSUB 1 5\r\n`);
  for (const end of ['>', '*', '*.*', '*.1', `*.${random}.*`, 'team.>', 'team.*.*', 'team.*.1']) {
    const subject = `_INBOX.app.${end}`;
    for (const line of [`SUB ${subject} 7\r\n`, `sub\t ${subject}\rqueue 7 \n`])
      await expectPassed(line, `SUB ${subject} ${DENIED_QUEUE} 7\r\n`);
  }
});

test("only the right password becomes the server's, and a name stays text", async () => {
  await expectPassed('connect {"pass": "shared", "name": "\\u010a"}\r\n', 'CONNECT {"pass":"direct","name":"Ċ"}\r\n');
  for (const json of ['{"pass":"wrong"}', '{"pass":["shared"]}', '{}']) await expectPassed(`CONNECT ${json}\r\n`);
});

test('what is not the protocol ends the connection', async () => {
  const refusals = [
    ['GET / HTTP/1.1\r\n', /not the NATS protocol/],
    ['PUB a -1\r\n', /not the NATS protocol/],
    ['CONNECT null\r\n', TypeError],
    ['CONNECT {\r\n', SyntaxError],
    ['x'.repeat(20_000), /line is too long/],
  ] as const;
  for (const [sent, error] of refusals) await assert.rejects(through([Buffer.from(sent)]), error);
});

const RANDOM = 'A1'.repeat(11);

/** A client that has logged in. `send` returns what the filter passes on. */
function clientOf(guests: Guests, login: object = {}) {
  const filter = clientFilter([{ shared: () => 'shared', direct: 'direct' }], guests).on('error', () => undefined);
  const send = (line: string): string => {
    filter.write(`${line}\r\n`);
    return String(filter.read() ?? filter.errored);
  };
  const logIn = (fields: object): unknown =>
    JSON.parse(send(`CONNECT ${JSON.stringify(fields)}`).slice('CONNECT'.length));
  const may = (subject: string): boolean => send(`SUB ${subject} 1`) === `SUB ${subject} 1\r\n`;
  return { filter, login: logIn(login), logIn, may };
}

test('a client is a guest unless it names a user, and a guest stays one', () => {
  const guests = new Guests('quorate', ['app']);
  const guest = clientOf(guests, { user: 'anna', pass: 'shared', name: 'n' });
  assert.deepEqual(guest.login, { user: 'guest', pass: guests.password, name: 'n' });
  assert.deepEqual(clientOf(guests, { user: 'app', pass: 'wrong' }).login, { user: 'app', pass: 'wrong' });
  assert.deepEqual(guest.logIn({ user: 'app', pass: 'shared' }), { user: 'app', pass: 'direct' });
  assert.equal(guest.may('_INBOX.>'), false);
});

test('a guest subscribes to its own inboxes and to public subjects, and to no requests or responses of others', () => {
  const { may } = clientOf(new Guests('quorate', []));
  const short = 'a'.repeat(16);
  const inboxes = [RANDOM, `${RANDOM}.*`, `team.${RANDOM}.>`, `${short}.*`].map((end) => `_INBOX.${end}`);
  for (const subject of [...inboxes, 'quorate.events.>', 'quorate.beat', 'orders.*', '$SRV.PING', '$SRV.PING.quorates'])
    assert.ok(may(subject), subject);
  const wide = ['>', '*', 'app.*', `*.${RANDOM}.*`, `${short}.>`, `${short}.*.*`, `${short.slice(1)}.*`];
  const services = ['>', 'PING.*', 'INFO.quorate', 'INFO.quorate-replica'].map((end) => `$SRV.${end}`);
  const others = ['>', '*.kv.put', 'quorate.>', 'quorate.*.put', 'quorate.kv.put', '_quorate.>', `mine.${RANDOM}.*`];
  for (const subject of [...wide.map((end) => `_INBOX.${end}`), ...services, ...others])
    assert.ok(!may(subject), subject);
});

test("a guest's inbox is its own until it leaves", async () => {
  const guests = new Guests('quorate', []);
  const owner = clientOf(guests);
  const subjects = ['*', '>', '7'].map((end) => `_INBOX.${RANDOM}.${end}`);
  assert.ok(subjects.every(owner.may));
  owner.logIn({});
  for (const subject of subjects) {
    const other = clientOf(guests);
    assert.ok(!other.may(subject), subject);
    await once(other.filter, 'error');
  }
  await once(owner.filter.destroy(), 'close');
  assert.ok(subjects.every(clientOf(guests).may));
});
