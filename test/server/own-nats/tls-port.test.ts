/** A `tls://` port for NATS clients carries nothing in plain text, unless `--insecure-listen` allows that. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect as dial } from 'node:net';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { connect as connectNats } from 'nats';
import { newAuthority } from '../../access/certificates.js';
import { OwnNodes, startAll } from './nodes.js';

test('a tls:// port requires TLS, and programs on the machine keep a port without it', async (t) => {
  const nodes = new OwnNodes(t);
  const authority = newAuthority('clients');
  const { certificate, key } = authority.issue('n1', ['127.0.0.1']);
  const port = await nodes.port();
  const n1 = await nodes.add('n1', {
    'listen-nats-urls': `tls://127.0.0.1:${port}`,
    'cert-file': nodes.file('tls.crt', certificate),
    'key-file': nodes.file('tls.key', key),
  });
  await startAll(n1);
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

  await n1.stop();
  n1.flags['insecure-listen'] = 'true';
  await startAll(n1);
  assert.equal(n1.access().url, url);
  assert.equal(await (await nodes.connect(n1, { servers })).text.get('key'), 'value');
});
