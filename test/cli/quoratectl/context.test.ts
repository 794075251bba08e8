/** Saved contexts: what is kept and shown, which settings are in force, and what is said of one that is not usable. */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, test } from 'node:test';
import { connectOptions } from '../../../cli/quoratectl/cluster/connect.js';
import type { Globals } from '../../../cli/quoratectl/globals.js';
import { temporaryDirectory } from '../../support/directories.js';
import { wordsOf } from '../../support/words.js';
import { fakeCluster, header, runCtl } from './fake-cluster.js';
import type { CtlResult } from './fake-cluster.js';

const root = temporaryDirectory();
beforeEach(() => rmSync(root, { recursive: true, force: true }));

const fileOf = (name: string): string => join(root, 'quorate', 'context', `${name}.yaml`);

type Environment = Readonly<Record<string, string>>;

interface Done extends CtlResult {
  /** With which the command connected. */
  readonly globals: Globals | undefined;
}

async function run(line: string, environment: Environment = {}): Promise<Done> {
  let globals: Globals | undefined;
  const result = await runCtl(wordsOf(line), {
    environment: { XDG_CONFIG_HOME: root, ...environment },
    connect: async (settings) => {
      globals = settings;
      return fakeCluster({ compact: async () => ({ header }) });
    },
  });
  return { ...result, globals };
}

/** Where a command goes, and as whom. */
async function index(flags: string, environment: Environment = {}): Promise<Readonly<Record<string, unknown>>> {
  const { globals, stderr } = await run(`compaction 5 ${flags}`.trim(), environment);
  assert.ok(globals, stderr);
  const { servers, clusterName, user, password, token, creds } = connectOptions(globals);
  return JSON.parse(JSON.stringify({ servers, clusterName, user, password, token, creds })) as Record<string, unknown>;
}

const prod = { servers: ['nats://prod:4222'], clusterName: 'orders', user: 'app', password: 'hunter2' };
const local = { servers: ['nats://127.0.0.1:4222'], clusterName: 'quorate' };
const saveProd = 'context save prod --servers nats://prod:4222 --cluster-name orders --nats-user app';
const secret = { QUORATECTL_NATS_PASSWORD: 'hunter2' };

describe('what is kept', () => {
  test('flags and variables, for their owner alone, without a secret on the screen', async () => {
    const saved = await run(`${saveProd} --description Orders --select`, secret);
    assert.equal(saved.code, 0, saved.stderr);
    assert.match(saved.stdout, /^name: prod\nselected: true\nfile: .*prod\.yaml\nservers: nats:\/\/prod:4222\n/);
    assert.match(saved.stdout, /\nnats-password: \*\*\*\n/);
    assert.match(readFileSync(fileOf('prod'), 'utf8'), /^nats-password: hunter2$/m);
    assert.equal(statSync(fileOf('prod')).mode & 0o777, 0o600);
    assert.equal(statSync(join(root, 'quorate', 'context.txt')).mode & 0o777, 0o600);
    for (const line of ['context ls', 'context show prod', 'context ls -w json', 'context show -w table']) {
      const { stdout, stderr } = await run(line);
      assert.match(stdout, /prod/);
      assert.doesNotMatch(stdout + stderr, /hunter2/, line);
    }
    assert.equal((await run('context ls')).stdout, 'prod, selected, nats://prod:4222, orders, Orders\n');
  });

  test('secrets in an address are not shown either', async () => {
    const { stdout } = await run('context save a --servers nats://app:hunter2@prod:4222');
    assert.match(stdout, /^servers: nats:\/\/prod:4222$/m);
    assert.doesNotMatch((await run('context ls')).stdout, /hunter2/);
  });

  test('files as whole paths, which mean the same everywhere', async () => {
    await run('context save a --nats-creds some/app.creds --command-timeout 30s');
    const { globals } = await run('compaction 5 --context a');
    assert.equal(globals?.natsCreds, join(process.cwd(), 'some/app.creds'));
    assert.equal(globals.commandTimeout, 30_000);
  });

  test('what is saved again takes the place of what was there, and so do new credentials', async () => {
    await run(saveProd, secret);
    await run('context save prod --nats-token t0k3n --cluster-name=');
    const text = readFileSync(fileOf('prod'), 'utf8');
    assert.equal(text, 'servers: nats://prod:4222\nnats-token: t0k3n\n');
  });

  test('every value as it was, whatever YAML would make of it', async () => {
    for (const password of ['0123', 'yes', '~', "it's: #1", '"', '- x', '*a', ' ü ', 'null', '1e3']) {
      await run('context save p --nats-user u', { QUORATECTL_NATS_PASSWORD: password });
      assert.equal((await run('compaction 5 --context p')).globals?.natsPassword, password);
    }
  });

  test('names that would be other files are refused', async () => {
    for (const name of ['../x', 'a/b', '.hidden', '..']) {
      const { stderr, code } = await run(`context save ${name} --servers a:1`);
      assert.match(stderr, /^Error: invalid context name ".*": expected a name such as prod or eu-west\.2\n$/);
      assert.equal(code, 128);
    }
  });
});

describe('which settings are in force', () => {
  beforeEach(async () => {
    await run(`${saveProd} --select`, secret);
    await run('context save test --servers nats://test:4222');
  });

  test('those of the selected context, with flags and variables before it', async () => {
    assert.deepEqual(await index(''), prod);
    assert.deepEqual(await index('--cluster-name other'), { ...prod, clusterName: 'other' });
    assert.deepEqual(await index('', { QUORATECTL_CLUSTER_NAME: 'other' }), { ...prod, clusterName: 'other' });
  });

  test('a context that is named, by flag before variable before the selected one', async () => {
    const test = { ...local, servers: ['nats://test:4222'] };
    assert.deepEqual(await index('--context test'), test);
    assert.deepEqual(await index('', { QUORATE_CONTEXT: 'test' }), test);
    assert.deepEqual(await index('--context prod', { QUORATE_CONTEXT: 'test' }), prod);
    assert.deepEqual(await index('--context='), local);
  });

  test('servers that are named nearer get nothing of a context, least of all its credentials', async () => {
    const there = { ...local, servers: ['nats://there:1'] };
    assert.deepEqual(await index('--servers nats://there:1'), there);
    assert.deepEqual(await index('--servers nats://there:1', { QUORATE_CONTEXT: 'prod' }), there);
    assert.deepEqual(await index('', { QUORATECTL_SERVERS: 'nats://there:1' }), there);
    assert.deepEqual(await index('--servers nats://there:1 --context prod'), { ...prod, servers: ['nats://there:1'] });
  });

  test('given credentials replace the saved ones', async () => {
    const { servers, clusterName } = prod;
    assert.deepEqual(await index('--nats-token t'), { servers, clusterName, token: 't' });
    assert.deepEqual(await index('--nats-password other'), { ...prod, password: 'other' });
    const address = 'nats://x:y@there:1';
    const { user, password } = await index(`--context prod --servers ${address}`);
    assert.deepEqual([user, password], [undefined, undefined]);
  });
});

describe('a context that cannot be used', () => {
  const mustNotConnect = async (line: string, result: RegExp, environment: Environment = {}): Promise<void> => {
    const { globals, stderr, stdout, code } = await run(line, environment);
    assert.match(stderr, result);
    assert.deepEqual([globals, stdout, code], [undefined, '', 128]);
  };

  test('a selected one that is gone ends commands, and does not send them to another cluster', async () => {
    await run(`${saveProd} --select`);
    rmSync(fileOf('prod'));
    await mustNotConnect('get a', /^Error: context "prod" not found \(.*prod\.yaml\); none is saved yet\n$/);
    assert.equal((await run('version')).code, 0);
    assert.equal((await run('context ls')).code, 0);
    assert.equal((await run('context unselect')).code, 0);
    assert.deepEqual(await index(''), local);
  });

  test('a mistyped one is named with its neighbour', async () => {
    await run(saveProd);
    await mustNotConnect('get a --context prdo', /^Error: context "prdo" not found \(.*\); did you mean prod\?\n$/);
    await mustNotConnect('get a', /^Error: context "x" not found \(.*\); saved contexts: prod\n$/, {
      QUORATE_CONTEXT: 'x',
    });
  });

  test('a broken one is named with its file and the place, and no secret', async () => {
    await run(`${saveProd} --select`);
    const broken: readonly (readonly [string, RegExp])[] = [
      [
        'servers: a\nnats-password: "hunter2',
        /context "prod": cannot read ".*prod\.yaml": invalid YAML at line \d+, column \d+/,
      ],
      ['server: a', /prod\.yaml: unknown key "server"; valid keys: .*servers/],
      ['dial-timeout: 5', /context "prod": invalid value "5" for dial-timeout: .*; it takes a duration/],
      ...['', '\n', '# prod', '{}', '---', 'description: Orders'].map(
        (text) => [text, /yaml has no settings/] as const,
      ),
      ['cluster-name: orders\nservers:', /prod\.yaml has no value for servers; save it again/],
      ['servers: ","', /has no value for servers/],
      ['servers: a\ncluster-name: ', /has no value for cluster-name/],
      ['- a', /context "prod": .*prod\.yaml: expected YAML of the form "flag: value"/],
    ];
    for (const [text, result] of broken) {
      writeFileSync(fileOf('prod'), text);
      await mustNotConnect('get a', result);
      const listed = await run('context ls');
      assert.match(listed.stdout, /^prod, selected, /);
      assert.doesNotMatch(listed.stdout + (await run('get a')).stderr, /hunter2/);
    }
  });

  test('an emptied one can be saved again, but not with defaults', async () => {
    await run(`${saveProd} --select`);
    writeFileSync(fileOf('prod'), '');
    assert.equal((await run('context save prod --description Orders')).code, 128);
    await run(saveProd, secret);
    assert.deepEqual(await index(''), prod);
    await run('context save here --description Laptop');
    assert.deepEqual(await index('--context here'), local);
  });

  test('an emptied selection, or a NATS context without servers, leads to no cluster', async () => {
    await run(`${saveProd} --select`);
    writeFileSync(join(root, 'quorate', 'context.txt'), '');
    await mustNotConnect('get a', /the name of the selected context was lost/);
    assert.equal((await run('context ls')).code, 0);
    mkdirSync(join(root, 'nats', 'context'), { recursive: true });
    for (const text of ['{}', '[]', '{"url":"","user":"app"}']) {
      writeFileSync(join(root, 'nats', 'context', 'ngs.json'), text);
      await mustNotConnect('get a --nats-context ngs', /NATS context "ngs" has no "url"/);
    }
  });

  test('one that an editor has saved in its own way is read', async () => {
    await run(saveProd, secret);
    const text = readFileSync(fileOf('prod'), 'utf8');
    const forms = [`\uFEFF${text}`, text.replaceAll('\n', '\r\n'), Buffer.from(`\uFEFF${text}`, 'utf16le')];
    for (const form of forms) {
      writeFileSync(fileOf('prod'), form);
      writeFileSync(join(root, 'quorate', 'context.txt'), '\uFEFFprod\r\n');
      assert.deepEqual(await index(''), prod);
    }
  });

  test('without a home there is none, and none can be saved', async () => {
    const nowhere = { XDG_CONFIG_HOME: '', HOME: '' };
    assert.deepEqual(await index('', nowhere), local);
    const { stderr, code } = await run('context save a --servers a:1', nowhere);
    assert.equal(stderr, 'Error: no directory to store contexts in: set HOME or XDG_CONFIG_HOME\n');
    assert.equal(code, 128);
  });
});

test('rm removes a context, also a broken one, and says when it was the selected one', async () => {
  await run(`${saveProd} --select`);
  writeFileSync(fileOf('prod'), '"');
  const { stderr, code } = await run('context rm prod');
  assert.deepEqual([stderr, code], ['"prod" was the selected context; none is selected now\n', 0]);
  assert.ok(!existsSync(fileOf('prod')));
  assert.deepEqual(await index(''), local);
});

test('edit hands the file to the editor, and says what is wrong afterwards', async () => {
  await run(saveProd);
  const good = await run('context edit prod', { EDITOR: "sed -i 's/orders/invoices/'" });
  assert.deepEqual([good.stderr, good.code], ['', 0]);
  assert.equal((await index('--context prod')).clusterName, 'invoices');
  const wrong = await run('context edit prod', { EDITOR: "sed -i 's/cluster-name/cluster/'" });
  assert.match(wrong.stderr, /unknown key "cluster"/);
  const none = await run('context edit prod', { VISUAL: 'no-such-editor' });
  assert.match(none.stderr, /no-such-editor: exit status 127; set VISUAL or EDITOR to another editor\n$/);
  assert.equal(none.code, 1);
});

describe('a context of the NATS command line', () => {
  const save = (name: string, content: unknown): void => {
    mkdirSync(join(root, 'nats', 'context'), { recursive: true });
    const isText = typeof content === 'string' || content instanceof Uint8Array;
    const text = isText ? content : JSON.stringify(content, null, 2);
    writeFileSync(join(root, 'nats', 'context', `${name}.json`), text);
  };
  /** As `nats context save` writes them: all keys, most of them empty. */
  const empty = { description: '', token: '', user: '', password: '', creds: '', nkey: '', cert: '', key: '', ca: '' };
  const ngs = {
    ...empty,
    url: 'nats://ngs:4222',
    creds: '/home/me/ngs.creds',
    nsc: '',
    jetstream_domain: '',
    tls_first: false,
  };

  test('gives its servers and credentials, and can be part of a saved context', async () => {
    save('ngs', ngs);
    const there = { ...local, servers: ['nats://ngs:4222'], creds: '/home/me/ngs.creds' };
    assert.deepEqual(await index('--nats-context ngs'), there);
    await run('context save orders --nats-context ngs --cluster-name orders');
    assert.deepEqual(await index('--context orders'), { ...there, clusterName: 'orders' });
    assert.deepEqual(await index('--nats-context ngs --nats-token t'), {
      ...local,
      servers: there.servers,
      token: 't',
    });
  });

  test('with tls_first it demands TLS', async () => {
    save('first', { url: 'nats://a:4222, b:4222,tls://c', tls_first: true });
    assert.deepEqual((await index('--nats-context first')).servers, ['tls://a:4222', 'tls://b:4222', 'tls://c']);
  });

  test('of several ways in the one counts that nats takes', async () => {
    save('both', { ...ngs, user: 'u', password: 'p' });
    assert.deepEqual(await index('--nats-context both'), {
      ...local,
      servers: ['nats://ngs:4222'],
      user: 'u',
      password: 'p',
    });
    save('file', { ...ngs, creds: 'file:///home/me/ngs.creds' });
    assert.equal((await index('--nats-context file')).creds, '/home/me/ngs.creds');
  });

  test('what is not read here, or not there, is named', async () => {
    save('nsc', { ...ngs, creds: '', nsc: 'nsc://acme/orders/app' });
    save('vault', { ...ngs, creds: 'op://vault/item/field' });
    save('torn', '{"password": "hunter2');
    save('latin', Buffer.from('{"user": "Jörg"}', 'latin1'));
    const cases: readonly (readonly [string, RegExp])[] = [
      ['nsc', /nsc\.json: quoratectl does not support "nsc": use --servers and --nats-creds instead\n$/],
      ['vault', /vault\.json: creds: quoratectl supports only file paths, not op:…\n$/],
      ['latin', /latin\.json: user: the value is not valid UTF-8: save the file as UTF-8\n$/],
      ['torn', /torn\.json: invalid JSON\n$/],
      ['ngs', /^Error: NATS context "ngs" not found \(.*\/ngs\.json\); saved contexts: latin, nsc, torn and vault\n$/],
    ];
    for (const [name, result] of cases) {
      const { stderr, code, globals } = await run(`get a --nats-context ${name}`);
      assert.match(stderr, result);
      assert.deepEqual([code, globals], [128, undefined]);
    }
  });
});
