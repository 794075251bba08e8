/** Real nodes with the flags of the Compose file. Only addresses and paths differ. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect as dial, type Status } from 'nats';
import { parse } from 'yaml';
import { connect } from '../../../client/index.js';
import { exitCodes } from '../../../server/errors/exit-codes.js';
import { directoryOnDisk } from '../../support/directories.js';
import { Program, quoratePath } from '../../support/programs.js';
import { inTime } from '../../support/until.js';
import { freePorts } from '../support/ports.js';

const directory = directoryOnDisk();
const CONTAINER_PORTS = ['2379', '2380', '2381', '4222'];
const ports = await freePorts(4 * CONTAINER_PORTS.length);

const addressOf = (name: string, port: string): string =>
  `127.0.0.1:${ports[(Number(name.slice(1)) - 1) * CONTAINER_PORTS.length + CONTAINER_PORTS.indexOf(port)]}`;

function commandOf(name: string, isFounded: boolean): readonly string[] {
  const text = readFileSync('deploy/compose.yaml', 'utf8');
  const [, variable = '', value = ''] = /echo (\w+)=(\w+) >> deploy\/.env/.exec(text) ?? [];
  const filled = text
    .replace(new RegExp(`\\$\\{${variable}:-(\\w+)\\}`, 'g'), isFounded ? value : '$1')
    .replaceAll('//0.0.0.0:', `//${name}:`);
  const { services } = parse(filled, { merge: true }) as { services: Record<string, { command: readonly string[] }> };
  return (services[name]?.command ?? []).map((word) =>
    word
      .replace(/(n\d):(\d+)/g, (_, host: string, port: string) => addressOf(host, port))
      .replace(/=\/(data\/|run\/secrets\/)?/, `=${directory}/`),
  );
}

test('compose.yaml keeps its clients apart, scales up and down, and takes in a node that lost its disk', async (t) => {
  writeFileSync(join(directory, 'peer-key'), 'a secret of all members', { mode: 0o600 });
  mkdirSync(join(directory, 'backups'));
  const nodes = new Map<string, Program>();
  const launch = (name: string, isFounded = true): Program => {
    const node = new Program(process.execPath, [quoratePath, ...commandOf(name, isFounded)]);
    nodes.set(name, node);
    return node;
  };
  const wipe = async (name: string): Promise<void> => {
    await nodes.get(name)?.stop('SIGTERM');
    rmSync(join(directory, name), { recursive: true });
  };
  t.after(() => Promise.all([...nodes.values()].map((node) => node.stop())));
  const founders = ['n1', 'n2', 'n3'];
  await Promise.all(founders.map((name) => launch(name, false).printed(/^ready: /m)));
  const client = await connect({ servers: founders.map((name) => addressOf(name, '4222')), timeoutMs: 60_000 });
  t.after(() => client.close());

  const bystander = await dial({ servers: addressOf('n2', '4222'), reconnect: false });
  t.after(() => bystander.close());
  const statuses = bystander.status()[Symbol.asyncIterator]();
  for (const subject of ['>', 'quorate.>', '_INBOX.>', '_INBOX.*.*', '_INBOX.app.>', '_quorate.>']) {
    bystander.subscribe(subject);
    const refusal = await inTime(`${subject} is refused`, statuses.next());
    assert.equal((refusal.value as Status).permissionContext?.subject, subject);
  }
  assert.match((await bystander.request('quorate.help', '', { timeout: 30_000 })).string(), /kv\.put/);

  const added = launch('n4');
  await added.printed(/^ready: /m);
  await wipe('n1');
  const successor = launch('n1');
  await successor.printed(/quoratectl member replace n1/);
  await client.cluster.memberReplace('n1');
  await successor.printed(/^ready: /m);

  await client.cluster.memberRemove('n4');
  assert.equal((await added.ended).code, exitCodes.removed);
  const { members } = await client.cluster.memberList();
  assert.deepEqual(
    members.map(({ name, state }) => `${name} ${state}`).sort(),
    founders.map((name) => `${name} voter`),
  );

  await Promise.all(founders.map(wipe));
  for (const node of founders.map((name) => launch(name))) {
    await node.printed(/no response from a leader|cluster created/);
    assert.doesNotMatch(node.output, /cluster created/);
  }
});
