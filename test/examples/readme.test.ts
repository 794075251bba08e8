/** The README's commands, read from it and typed into a shell in its order. Only ports and timeouts differ. */
import assert from 'node:assert/strict';
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { connect } from '../../client/index.js';
import { withNatsServer } from '../process/support/nats-server.js';
import { freePorts } from '../process/support/ports.js';
import { projectRoot, temporaryDirectory } from '../support/directories.js';
import { outputOf, Program } from '../support/programs.js';
import { eventually, inTime, until } from '../support/until.js';
import { blocks } from './blocks.js';
import { conversations, patternOf } from './document-cluster.js';
import { runNats } from './nats-commands.js';

const readme = readFileSync(join(projectRoot, 'README.md'), 'utf8');
const { scripts } = JSON.parse(readFileSync(join(projectRoot, 'package.json'), 'utf8')) as {
  scripts: { start: string };
};

const clone = temporaryDirectory();
for (const name of ['deploy', 'dist', 'package.json']) symlinkSync(join(projectRoot, name), join(clone, name));

const [port] = await freePorts(1);
const USUAL_SERVER = 'nats://127.0.0.1:4222';
const server = `nats://127.0.0.1:${port}`;

/** A busy machine must neither depose the leader nor let the lock expire. */
const patience = {
  QUORATE_ELECTION_TIMEOUT: '10s',
  QUORATE_MIN_LEASE_TTL: '60s',
  QUORATECTL_DIAL_TIMEOUT: '60s',
  QUORATECTL_COMMAND_TIMEOUT: '60s',
};

const started: Program[] = [];
after(() => Promise.all(started.map((program) => program.stop())));

function type(command: string, env: NodeJS.ProcessEnv = {}): Program {
  const options = { cwd: clone, env: { ...patience, QUORATECTL_SERVERS: server, ...env } };
  const program = new Program('bash', ['-c', `exec ${command}`], options);
  started.push(program);
  return program;
}

const typeAndWait = (command: string): Promise<string> => outputOf(inTime(`${command} exits`, type(command).ended));

/** Without the step that builds, which would disturb other tests. scripts/setup.test.ts runs that. */
function npmStart(command: string, env: NodeJS.ProcessEnv): Program {
  const [, afterBuild = ''] = scripts.start.split(' && exec ');
  return type(command.replace(/^npm start( --(?= ))?/, afterBuild), env);
}

/** The command within a sentence that begins with these words. */
function inline(beginning: string): string {
  const command = readme.split('`').find((text) => text.startsWith(beginning));
  assert.ok(command !== undefined, `the README has no command ${beginning}`);
  return command;
}

function assertShows(output: string, shown: string): void {
  const unpadded = (text: string): string => text.trimEnd().replace(/ +/g, ' ');
  assert.match(unpadded(output), patternOf(unpadded(shown)));
}

/** While one member leads, only a renewal gives a lease more time. */
async function untilHolderRenews(): Promise<void> {
  await using client = await connect({ servers: server, timeoutMs: 60_000 });
  const { kvs } = await client.kv.get('report/', { prefix: true });
  const { lease } = kvs.toSorted((a, b) => a.createRevision - b.createRevision)[0] ?? assert.fail('no lock is held');
  let last = await client.lease.timeToLive(lease);
  const isRenewed = async (): Promise<boolean> => {
    const before = last;
    last = await client.lease.timeToLive(lease);
    assert.ok(last.ttlMs >= 0, "the holder's lease has expired");
    return last.header.raftTerm === before.header.raftTerm && last.ttlMs > before.ttlMs + 1_000;
  };
  await until('the holder renews its lease at the new leader', isRenewed, { every_ms: 500 });
}

test('a lock holds while the leader is killed, and then passes to the shell that waits', async () => {
  const [, start = ''] = blocks(readme, 'sh').join('').split('\n');
  const up = npmStart(start, { QUORATE_NATS_PORT: String(port) });
  await up.printed(/^ready:/m);

  const [hold, wait, ...failover] = conversations(readme);
  const listing = failover.pop();
  assert.ok(hold && wait && listing);
  const holder = type(hold.command);
  await holder.printed(/\n/, 'stdout');
  assertShows(holder.output, hold.answer);

  assert.match(wait.command, / &$/);
  const waiter = type(wait.command.slice(0, -1));
  const showsBoth = async () => assertShows(await typeAndWait(listing.command), listing.answer);
  await eventually('the second shell waits', showsBoth);

  for (const { command, answer } of failover) assertShows(await typeAndWait(command), answer);
  const [, killed] = await up.printed(/(\w+) exited: killed by SIGKILL/);
  assert.ok(readme.includes(`move-leader ${killed}\n`), `${killed} was not the leader`);
  await untilHolderRenews();
  await showsBoth();
  assert.equal(waiter.output, '');

  await outputOf(holder.stop('SIGINT'));
  assert.equal(await outputOf(inTime('the second shell has had the lock', waiter.ended)), 'my turn\n');
});

test('the inspector serves its page', async () => {
  const inspector = type(inline('deploy/bin/quorate inspect'), { QUORATE_SERVERS: server, QUORATE_PORT: '0' });
  const [address] = await inspector.printed(/http:\S+(?=\s)/, 'stdout');
  assert.equal((await fetch(address)).status, 200);
  await inspector.stop();
});

test('the request for help lists the operations', async () => {
  assert.match(await runNats([server], inline('nats req'), 0), /^kv\.put .*^lock\.lock /ms);
});

test('the program prints what it has stored, and takes a lock', async () => {
  writeFileSync(join(clone, 'first.js'), blocks(readme, 'ts').join('').replace(USUAL_SERVER, server));
  const printed = await typeAndWait(inline('node first.js'));
  assert.equal(printed, 'hello\n{ workers: 4 }\nonly one process runs this at a time\n');
});

test('npm start uses a NATS server that already runs', async (t) => {
  const { url } = await withNatsServer(t);
  const command = inline('npm start --').replace(USUAL_SERVER, url);
  const up = npmStart(command, { QUORATE_DATA_DIR: temporaryDirectory(), QUORATE_NODES: '1' });
  await up.printed(new RegExp(`^ready: .*${url}$`, 'm'));
  await up.stop();
});
