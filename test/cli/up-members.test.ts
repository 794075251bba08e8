/** `quorate up` on one directory, while its cluster grows, loses a node's files and shrinks. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { type Client, connect } from '../../client/index.js';
import { endChild } from '../../server/process/process-control.js';
import { freePorts } from '../process/support/ports.js';
import { directoryOnDisk } from '../support/directories.js';
import { enableAuthWithRoot } from '../support/root-user.js';
import { startUp, type Up } from './up-process.js';

const directory = directoryOnDisk();
const port = String((await freePorts(1))[0]);

async function withUp(flags: readonly string[], use: (up: Up, client: Client) => Promise<unknown>): Promise<void> {
  const up = startUp('--data-dir', directory, '--nats-port', port, ...flags);
  try {
    await up.line(/^out ready: /);
    const client = await connect({
      servers: `nats://127.0.0.1:${port}`,
      timeoutMs: 60_000,
      username: 'root',
      userPassword: 'r',
    });
    await use(up, client).finally(() => client.close());
  } finally {
    await endChild(up.child, 30_000);
  }
}

async function assertCluster(client: Client, voters: readonly string[]): Promise<void> {
  const { members } = await client.cluster.memberList();
  assert.deepEqual(
    members.map(({ name, state }) => `${name} ${state}`).sort(),
    voters.map((name) => `${name} voter`),
  );
  assert.equal((await client.kv.get('kept')).count, 1);
}

test('a growth from one node to three is interrupted, and ends at a start without --nodes', async () => {
  await withUp(['--nodes', '1'], (_, client) => client.kv.put('kept', 'yes'));
  const growing = startUp('--data-dir', directory, '--nats-port', port, '--nodes', '3', '--log-format', 'json');
  await growing.line(/membership changed/).finally(() => endChild(growing.child, 30_000));
  await withUp([], (_, client) => assertCluster(client, ['n1', 'n2', 'n3']));
});

test('the first node is replaced after losing its directory, and a removed one stays down', async () => {
  // From here on `quorate up` needs a token for its own requests.
  await withUp([], async (_, { auth }) => {
    await enableAuthWithRoot(auth, 'r');
  });
  rmSync(join(directory, 'n1'), { recursive: true });
  await withUp([], async (up, client) => {
    await up.line(/n1 \(member \w{16}\) has lost its data directory: replacing it/);
    await assertCluster(client, ['n1', 'n2', 'n3']);
    await client.cluster.memberRemove('n2');
    assert.match(await up.line(/n2 exited: /), /exit code 5 .* It will not be restarted$/);
  });
});
