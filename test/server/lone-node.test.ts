/** A real node with its own NATS server and no routes: who gets in at its ports, and what it leaves behind. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { connect as dial } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { connect as connectNats } from 'nats';
import { newAuthority } from '../access/certificates.js';
import { OwnNodes, startAll } from './own-nats/nodes.js';

test('a tls:// port requires TLS, guests need a flag, and a local port without TLS survives a kill', async (t) => {
  const nodes = new OwnNodes(t);
  const authority = newAuthority('clients');
  const { certificate, key } = authority.issue('n1', ['127.0.0.1']);
  const port = await nodes.port();
  const record = join(nodes.directory, 'record');
  const n1 = await nodes.add('n1', {
    'cluster-record': record,
    'listen-nats-urls': `tls://127.0.0.1:${port}`,
    'cert-file': nodes.file('tls.crt', certificate),
    'key-file': nodes.file('tls.key', key),
  });
  await startAll(n1);
  assert.ok(existsSync(record), 'a node that is ready has recorded its cluster');
  const { url, user, password } = n1.access();
  const servers = `nats://127.0.0.1:${port}`;

  const socket = dial(port, '127.0.0.1').setEncoding('utf8');
  const [greeting] = (await once(socket, 'data')) as [string];
  assert.match(greeting, /"tls_required":true/);
  socket.write(`CONNECT ${JSON.stringify({ user, pass: password })}\r\nPING\r\n`);
  assert.equal(await text(socket), "-ERR 'Secure Connection - TLS Required'\r\n");

  await assert.rejects(nodes.connect(n1, { servers }), /not signed by an authority/);
  const secure = await nodes.connect(n1, { servers, tls: { ca: authority.certificate } });
  await secure.text.put('key', 'value');
  await (await connectNats({ servers: url, user, pass: password })).close();

  await assert.rejects(connectNats({ servers: url }), /Authorization Violation/);
  await secure.close();

  // This also waits for the end of its server.
  await n1.stop('SIGKILL');
  Object.assign(n1.flags, { 'insecure-listen': 'true', 'nats-guests': 'true' });
  await startAll(n1);
  assert.equal(n1.access().url, url);
  assert.equal(await (await nodes.connect(n1, { servers })).text.get('key'), 'value');

  const guest = { servers, user: undefined, password: undefined, inboxPrefix: undefined };
  assert.equal(await (await nodes.connect(n1, guest)).text.get('key'), 'value');
  const elsewhere = nodes.connect(n1, { ...guest, inboxPrefix: 'mine' }).then((client) => client.text.get('key'));
  await assert.rejects(elsewhere, /choose an inbox prefix/);
  assert.equal(await n1.stop(), 0);
});
