/** The pages, the examples and the tools work with the files of `quorate init`, and the permissions that these give. */
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test, type TestContext } from 'node:test';
import { pathToFileURL } from 'node:url';
import { connect as connectNats } from 'nats';
import { connect, type ConnectOptions } from '../../../client/index.js';
import type { Diagnosis } from '../../../doctor/rules/examination.js';
import { openEtcdFile } from '../../../store/etcd-file/etcd-file.js';
import { kindsOf } from '../../cli/doctor/doctor.js';
import { blocks } from '../../examples/blocks.js';
import { promisedBy, read, root } from '../../examples/documents.js';
import { transpile } from '../../support/compiler.js';
import { buildGo, python, pythonEnvironment, pythonProducer, withGo, withPython } from '../../interop/nats/programs.js';
import { outputOf, Program } from '../../support/programs.js';
import { until } from '../../support/until.js';
import { appFile, env, home, names, shell, startInitialized, startQuorate } from './initialized.js';
import { leftToNightly } from '../../size.js';

const nodes = await startInitialized();
await until('the first backup is written', () => nodes.some(({ output }) => output.includes('backup written')));
await shell('sh prod/setup.sh');
const ctl = (words: string): Promise<string> => shell(`quoratectl --context prod ${words}`);
const options = JSON.parse(readFileSync(appFile, 'utf8')) as ConnectOptions;

function start(t: TestContext, command: string, ...args: readonly string[]) {
  const wholeEnv = { ...pythonEnvironment, ...env, QUORATE_APP_FILE: appFile };
  const program = new Program(command, args, { cwd: home, wholeEnv });
  t.after(() => program.child.kill('SIGKILL'));
  const end = async (): Promise<string> => {
    const stdout = await outputOf(program.ended);
    assert.doesNotMatch(program.output, /denied|violation|warning/i);
    return stdout;
  };
  return {
    end,
    prints: (pattern: RegExp) => program.printed(pattern, 'stdout'),
    stop: () => program.stop().then(end),
  };
}

/** Inside the package, where its own name leads to its code. */
const folder = join(root, 'dist/test/programs/applications');

/** Writes a page's program, which connects as the examples do. */
function writeProgram(name: string, source: string): string {
  const connecting = JSON.stringify(pathToFileURL(join(root, 'dist/examples/connecting.js')).href);
  const changed = source.replace(/await connect\([^)]*\)/, `await (await import(${connecting})).connectToCluster()`);
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, name), transpile(changed));
  return join(folder, name);
}

describe("with an application's file", () => {
  for (const page of ['client', 'locks', 'recipes', 'client-in-production']) {
    test(`docs/${page}.md prints what it promises`, async (t) => {
      // Only root manages users.
      const [text = ''] = read(`docs/${page}.md`).split('## Users and roles');
      const source = blocks(text, 'ts').join('\n');
      const printed = await start(t, process.execPath, writeProgram(`${page}.js`, source)).end();
      assert.deepEqual(printed.split('\n').slice(0, -1), promisedBy(source));
    });
  }

  const otherPages = [
    ['README.md', /^only one process runs this at a time$/m],
    ['docs/history.md', /path: '.replicas', before: '3', after: '30'/],
  ] as const;
  for (const [page, expected] of otherPages) {
    test(`${page} runs`, async (t) => {
      const file = writeProgram(`${page.replace(/\W/g, '-')}.js`, blocks(read(page), 'ts').join('\n'));
      assert.match(await start(t, process.execPath, file).end(), expected);
    });
  }

  test('the program that reads the file in docs/client-in-production.md runs as it is', async (t) => {
    const [source = ''] = blocks(read('docs/client-in-production.md'), 'js');
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, 'reading.js'), source);
    await start(t, process.execPath, join(folder, 'reading.js')).end();
    assert.equal(await ctl('get /orders/fruit/pear --print-value-only'), 'green\n');
  });

  test('docs/first-service.md runs its job', async (t) => {
    const [service = '', main = ''] = blocks(read('docs/first-service.md'), 'ts');
    writeProgram('service.js', service);
    const running = start(t, process.execPath, writeProgram('main.js', main));
    await running.prints(/Hello, world/);
    await until('it reports', async () => (await ctl('get /orders/shop/report')).includes('a counts 1'));
    await running.stop();
  });

  /** By number, what each example prints last. */
  const examples: Readonly<Record<string, RegExp>> = {
    '01': /delete: 1 key\nno compaction/,
    '02': /delete: lease expired\nkeys left: 0/,
    '03': /guarded write: true\nthe watcher saw/,
    '04': /a leads/,
    '05': /b crashes\nlive: c@/,
    '06': /now 4 workers/,
    '07': /b died\na left/,
    '08': /eat: .*Finished/,
    '09': /100 % done/,
    '10': /a runs tick/,
    '12': /a: leading/,
    '14': /a waits until /,
  };
  // 11 needs no cluster, 13 needs JetStream, and 15 follows below.
  const isTried = (name: string): boolean => /^(?!11|13|15)\d\d-.*\.js$/.test(name);
  for (const file of readdirSync(join(root, 'dist/examples')).filter(isTried)) {
    test(`the example ${file} runs`, { skip: leftToNightly }, async (t) => {
      const runsForEver = /election|schedule|xstate|cron/.test(file);
      const running = start(t, process.execPath, join(root, 'dist/examples', file), runsForEver ? 'a' : '200');
      await running.prints(examples[file.slice(0, 2)] ?? assert.fail('its output is not listed'));
      await (runsForEver ? running.stop() : running.end());
    });
  }

  test('the example 15-orders.js takes an order to its end', { skip: leftToNightly }, async (t) => {
    const orders = (...words: string[]) =>
      start(t, process.execPath, join(root, 'dist/examples/15-orders.js'), ...words);
    const worker = orders('work');
    await orders('place', '17').end();
    await orders('pay', '17').end();
    await worker.prints(/17 is paid/);
    await worker.stop();
  });

  test("a program's own NATS connection serves the client, and receives the event feed", async (t) => {
    await ctl('role add quorate:events');
    await ctl('role grant-permission quorate:events read /orders/ --prefix');
    const { servers, user, password, inboxPrefix, tls, ...rest } = options;
    const nats = await connectNats({ servers, user, pass: password, inboxPrefix, tls } as object);
    t.after(() => nats.close());
    const events = nats.subscribe('shop.events.%.orders.fed', { max: 1 });
    await nats.flush();
    await using client = await connect({ nats, ...rest });
    await client.kv.put('/orders/fed', 'yes');
    for await (const event of events) assert.match(event.string(), /"value":"yes"/);
  });
});

async function runPlainClient(t: TestContext, name: string, ...command: [string, ...string[]]): Promise<void> {
  const running = start(t, ...command, name);
  await running.prints(/leading with token/);
  // This invalidates its token.
  await shell(`echo ${options.userPassword} | quoratectl --context prod user passwd orders --interactive=false`);
  for (const value of [`first of ${name}`, `second of ${name}`]) {
    await ctl(`put /orders/config/state '${value}'`);
    await running.prints(new RegExp(value));
  }
  assert.deepEqual(JSON.parse(await ctl(`get /orders/services/${name} --print-value-only`)), { Addr: `${name}:8080` });
  await running.stop();
  assert.equal(await ctl('get /orders/boss/ --prefix'), '');
}

test('the Python program reads the file, and logs in again', withPython, (t) =>
  runPlainClient(t, 'python', 'python3', python),
);
test("an application's rights let Python schedule a task", withPython, async (t) => {
  assert.equal(await start(t, 'python3', pythonProducer, 'task', 'later', '60000').end(), 'True\n');
});
test('the Go program reads the file, and logs in again', withGo, async (t) => runPlainClient(t, 'go', await buildGo()));

test("each member's newest backup has the users, and restore says so", async () => {
  const [, revision] = /AuthRevision: (\d+)/.exec(await ctl('auth status')) ?? [];
  const newest = (name: string): string | undefined =>
    readdirSync(join(home, 'backups', name)).findLast((file) => file.endsWith('.db'));
  for (const name of names) {
    await until(`${name} has saved the users`, async () => {
      // The file may be replaced meanwhile.
      const file = await openEtcdFile(join(home, 'backups', name, newest(name) ?? '')).catch(() => undefined);
      const accounts = file?.allAccounts();
      await file?.close();
      return accounts?.enabled === true && accounts.revision === Number(revision);
    });
  }
  const restore = `quorate restore backups/n1/${newest('n1')} --config-file prod/nodes/n1/n1.yaml`;
  assert.match(await shell(`${restore} --data-dir closed`), /^ {2}auth +enabled\n {2}users +"orders", "root"$/m);
  assert.match(await shell(`${restore} --data-dir open --discard-auth`), /^ {2}auth +disabled: every client/m);
});

test('the inspector takes the servers and the login from a context', async () => {
  const inspector = await startQuorate(['inspect', '--context', 'prod', '--port', '0'], /token=.* /);
  const [, url, token = ''] = /(http:\S+)\/#cluster\?token=(\S+)/.exec(inspector.output) ?? [];
  const headers = { 'x-quorate-inspect': '1', 'x-quorate-token': token };
  const response = await fetch(`${url}/keys/list`, {
    method: 'POST',
    headers,
    body: JSON.stringify({ prefix: '/', from: '' }),
  });
  assert.match(await response.text(), /"ok":true.*orders/);
  await inspector.stop();
  await assert.rejects(shell('quorate inspect --context prud'), { code: 2, stderr: /"prud" not found.*prod/ });
});

describe("doctor on a node's machine", () => {
  /** From another directory than the node's, and without a context. */
  async function doctor(flags = ''): Promise<Diagnosis> {
    const words = `doctor -w json --data-dir '${home}/data/n1' --command-timeout 10s ${flags}`;
    return JSON.parse(await shell(`cd /; HOME= quoratectl ${words} || true`)) as Diagnosis;
  }

  test("sees all with the node's credentials", async () => {
    const found = await doctor();
    assert.deepEqual(kindsOf(found), []);
    assert.match(found.facts.join(), /authentication on/);
  });

  test('keeps a user that is given', async () => {
    assert.match((await doctor(`--user orders:${options.userPassword}`)).facts.join(), /they need the role root/);
  });

  test("sends the node's credentials to no other address", async () => {
    const tls = `--cacert '${home}/ca.crt' --cert '${home}/n1.crt' --key '${home}/n1.key'`;
    assert.deepEqual(
      kindsOf(await doctor(`--servers ${String(options.servers).replace('127.0.0.1', 'localhost')} ${tls}`)),
      ['nats-refuses'],
    );
  });

  test('names the missing members without a quorum', async () => {
    await Promise.all(nodes.slice(1).map((node) => node.stop()));
    await until('the quorum is missed', async () => /quorum.*n2 and n3/.test((await doctor()).verdict));
  });

  test('still reports a stopped node whose file is broken', async () => {
    await nodes[0]?.stop();
    writeFileSync(join(home, 'prod/nodes/n1/n1.yaml'), '[');
    assert.ok(kindsOf(await doctor()).includes('stopped-node'));
  });
});
