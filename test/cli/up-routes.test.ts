/** Clients without credentials at the three NATS servers of `quorate up --nats-nodes=3`. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test, type TestContext } from 'node:test';
import { createInbox, connect as dial } from 'nats';
import { portsFrom } from '../../server/listening/free-ports.js';
import { freePorts } from '../process/support/ports.js';
import { directoryOnDisk } from '../support/directories.js';
import { until } from '../support/until.js';
import { guestAt, listen, startUp, type Up } from './up-process.js';

const data = join(directoryOnDisk(), 'data');
const [port = 0] = await freePorts(3);
const servers = portsFrom(port, 3).map((each) => `127.0.0.1:${each}`);
let up: Up;

before(async () => {
  up = startUp(`--data-dir=${data}`, `--nats-port=${port}`, '--nats-nodes=3', '--nodes=1');
  await up.line(/^out ready: /);
});
after(() => up.stop());

const guest = (t: TestContext, at = 0) => guestAt(t, servers[at]);

test('an inbox belongs to one connection at a time, also at another server', async (t) => {
  const inbox = createInbox();
  const owner = await guest(t);
  await listen(owner, [`${inbox}.*`]);
  for (const end of ['*', '>', '7'])
    await assert.rejects(listen(await guest(t, 1), [`${inbox}.${end}`]), /disconnected/);
  await owner.close();
  await until('the inbox is free', async () => listen(await guest(t, 1), [`${inbox}.*`]).catch(() => undefined));
});

test('the servers announce only the guarded ports, and their own ports need a password', async (t) => {
  assert.deepEqual((await guest(t)).info?.connect_urls?.toSorted(), servers.toSorted());
  const config = readFileSync(join(data, 'nats', 'nats-1.conf'), 'utf8');
  const [direct = '', routes = ''] = [...config.matchAll(/listen: "(.*)"/g)].map((found) => found[1]);
  const once = { ignoreClusterUpdates: true, reconnect: false };
  await assert.rejects(dial({ servers: direct, ...once }), /Authorization Violation/);
  await assert.rejects(dial({ servers: routes, ...once }), /Authorization Violation/);
});
