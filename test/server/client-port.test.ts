/** The port for NATS clients, in front of a scripted server. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { test } from 'node:test';
import { createSecureContext } from 'node:tls';
import { clientFilter } from '../../server/own-nats/client-filter.js';
import { passOn } from '../../server/own-nats/client-port.js';
import { withListener } from '../support/listener.js';
import { until } from '../support/until.js';

const secureContext = createSecureContext();

for (const [tls, greeting] of [
  [undefined, '"tls_available":false'],
  [{ secureContext, isOptional: true }, '"tls_available":true'],
  [{ secureContext, isOptional: false }, '"tls_required":true'],
] as const) {
  test(`a port that greets with ${greeting} closes a client's filter, whichever side ends`, async (t) => {
    const server = await withListener(t, (socket) => socket.resume().write('INFO {"tls_available":true}\r\n'));
    for (const side of ['client', 'server']) {
      const filter = clientFilter([]);
      const { port } = await withListener(t, (socket) =>
        passOn(socket, { host: '127.0.0.1', port: server.port }, filter, tls),
      );
      const client = connect(port, '127.0.0.1').on('error', () => undefined);
      assert.equal(String(await once(client, 'data')), `INFO {${greeting}}\r\n`);
      if (side === 'client') client.resetAndDestroy();
      const isClosed = (): boolean => {
        if (side === 'server') server.drop();
        return filter.closed;
      };
      await until(`the filter closes after the ${side}`, isClosed, { max_ms: 20_000 });
    }
  });
}
