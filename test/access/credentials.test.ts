/** Each kind of NATS credentials, for nodes, quoratectl and the client, and the errors when they are wrong. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { connect } from '../../client/index.js';
import { startTestCluster } from '../process/support/cluster.js';
import type { ProcessCluster } from '../process/support/cluster.js';
import { shortLivedFlags } from '../process/support/with-cluster.js';
import { startNatsServer, withNatsServer } from '../process/support/nats-server.js';
import type { TestNatsServer } from '../process/support/nats-server.js';
import { directoryOnDisk, temporaryFile } from '../support/directories.js';
import { newAuthority } from './certificates.js';
import type { Certified } from './certificates.js';
import { newOperator, newUserKey } from './operator.js';
import { assertNoSecretIn, assertTurnedAway, assertWelcome, ctl, secret, serve } from './people.js';

const directory = directoryOnDisk();

const authority = newAuthority('tests');
const ca = temporaryFile('ca.pem', authority.certificate);
const otherCa = temporaryFile('other-ca.pem', newAuthority('strangers').certificate);
const served = authority.issue('server', ['127.0.0.1', 'localhost']);
const own = authority.issue('a client', []);
const ownCertificate = temporaryFile('client.pem', own.certificate);
const ownKey = temporaryFile('client.key', own.key);
function tlsLines({ certificate, key }: Certified, more = ''): string {
  const files = [temporaryFile('server.pem', certificate), temporaryFile('server.key', key)];
  return `tls { cert_file: "${files[0]}", key_file: "${files[1]}"${more} }`;
}

interface Deployment {
  readonly nats: TestNatsServer;
  readonly cluster: ProcessCluster;
}

async function open(
  config: string,
  nodes: number,
  flags: (name: string, nats: TestNatsServer) => Readonly<Record<string, string>>,
): Promise<Deployment> {
  const nats = await startNatsServer({ config });
  try {
    const cluster = await startTestCluster({
      runtimeFlags: shortLivedFlags,
      servers: [nats.url],
      nodes,
      steadyLeader: true,
      flags: (name) => flags(name, nats),
    });
    return { nats, cluster };
  } catch (error) {
    await nats.stop();
    throw error;
  }
}

async function close({ nats, cluster }: Deployment): Promise<void> {
  for (const name of cluster.names) assertNoSecretIn(cluster.output(name));
  await cluster.stop();
  await nats.stop();
}

const at = ({ cluster }: Deployment): string[] => [`--servers=${cluster.servers.join()}`, `--cluster-name=test`];

describe('users and keys', () => {
  const password = secret('correct horse %:battery');
  const key = newUserKey();
  const seedFile = temporaryFile('user.nk', `${secret(key.seed)}\n`);
  const config = `authorization { users: [ { user: "node", password: "${password}" }, { nkey: ${key.publicKey} } ] }`;
  const inAddress = (url: string): string => url.replace('://', `://node:${encodeURIComponent(password)}@`);
  let deployment: Deployment;
  before(async () => {
    // Each node comes in another way.
    deployment = await open(config, 3, (name, nats) => {
      if (name === 'n1') {
        return { 'config-file': temporaryFile('n1.yaml', `nats-user: node\nnats-password: "${password}"\n`) };
      }
      return name === 'n2' ? { 'nats-nkey': seedFile } : { servers: inAddress(nats.url) };
    });
  });
  after(() => close(deployment));
  const target = () => ({ servers: deployment.cluster.servers, clusterName: 'test' });

  test('a user and a password', async () => {
    const flags = [...at(deployment), '--nats-user=node'];
    await assertWelcome('user', flags, { ...target(), user: 'node', password }, { QUORATECTL_NATS_PASSWORD: password });
  });

  test('a user and a password in the address', async () => {
    const address = inAddress(deployment.nats.url);
    const options = { ...target(), servers: address };
    await assertWelcome('address', ['--cluster-name=test'], options, { QUORATECTL_SERVERS: address });
    const { stderr } = await ctl(['get', 'x', '--debug', '--cluster-name=test'], { QUORATECTL_SERVERS: address });
    assert.ok(stderr.includes(`QUORATECTL_SERVERS=${deployment.nats.url}\n`), stderr);
  });

  test('quoratectl takes the variables of quorate where its own settings do not get it in', async () => {
    const node = { QUORATE_NATS_USER: 'node', QUORATE_NATS_PASSWORD: password };
    const cases: readonly (readonly [string[], Record<string, string>])[] = [
      [['--nats-user=node'], { QUORATE_NATS_PASSWORD: password }],
      [[], node],
      [[], { ...node, QUORATE_SERVERS: `other:4222,${deployment.nats.url.replace('127.0.0.1', 'localhost')}` }],
      [[], { QUORATE_NATS_NKEY: seedFile }],
      [[`--nats-nkey=${seedFile}`], { ...node, QUORATE_CACERT: ca }],
      [['--nats-user=node'], { QUORATECTL_NATS_PASSWORD: password, QUORATE_NATS_PASSWORD: 'of another user' }],
    ];
    for (const [flags, variables] of cases) {
      const { code, stderr } = await ctl(['get', 'x', ...at(deployment), ...flags], variables);
      assert.deepEqual({ code, stderr }, { code: 0, stderr: '' });
    }
  });

  test('quoratectl does not send the variables of quorate to other servers, or for another user', async () => {
    const node = { QUORATE_NATS_USER: 'node', QUORATE_NATS_PASSWORD: password, XDG_CONFIG_HOME: directory };
    assert.equal((await ctl(['context', 'save', 'other', ...at(deployment)], node)).code, 0);
    const cases: readonly (readonly [string[], Record<string, string>, RegExp])[] = [
      [at(deployment), { QUORATE_SERVERS: 'nats://other:4222' }, /Authorization/],
      [['--context=other'], {}, /Authorization/],
      [[...at(deployment), '--nats-user=node'], { QUORATE_NATS_USER: 'other' }, /nats-password is missing/],
    ];
    for (const [flags, variables, reason] of cases) {
      assert.match((await ctl(['get', 'x', ...flags], { ...node, ...variables })).stderr, reason);
    }
  });

  test('an nkey', async () => {
    await assertWelcome('nkey', [...at(deployment), `--nats-nkey=${seedFile}`], { ...target(), nkey: key.seed });
  });

  test('nothing, or something wrong, is reported with the server, the reason and no secret', async () => {
    const port = deployment.nats.port;
    const wrong = secret('wrong battery');
    const stranger = newUserKey();
    const turnedAway = (reason: string) =>
      new RegExp(`cannot connect to NATS at nats://127.0.0.1:${port}: 'Authorization Violation': ${reason}$`);
    await assertTurnedAway(target(), turnedAway('the server requires credentials, but none were given'));
    const asUser = { ...target(), user: 'node', password: wrong };
    await assertTurnedAway(asUser, turnedAway('the server rejected user "node" or its password'));
    await assertTurnedAway({ ...target(), token: wrong }, turnedAway('the server rejected the token'));
    const inUrl = { ...target(), servers: `nats://${encodeURIComponent(wrong)}@127.0.0.1:${port}` };
    await assertTurnedAway(inUrl, turnedAway('the server rejected the token'));
    await assertTurnedAway({ ...target(), nkey: secret(stranger.seed) }, turnedAway('the server rejected the nkey'));
    const result = await ctl(['get', 'x', ...at(deployment), '--nats-user=node', `--nats-password=${wrong}`]);
    assert.equal(result.code, 2);
    assert.match(
      result.stderr,
      new RegExp(`^Error: cannot connect to the NATS servers nats://127.0.0.1:${port}: 'Auth`),
    );
    const node = await serve(directory, ['--servers', deployment.nats.url, '--nats-user=node'], {
      QUORATE_NATS_PASSWORD: wrong,
    });
    assert.equal(node.code, 2, node.stderr);
    assert.match(node.stderr, new RegExp(`nats://127.0.0.1:${port}: .*rejected user \\\\"node\\\\"`));
  });

  test('credentials that the server no longer takes: nodes live on, say so, and are back with the server', async () => {
    const { cluster, nats } = deployment;
    const changed = config.replace(password, secret('another battery')).replace(key.publicKey, newUserKey().publicKey);
    await nats.reload({ config: changed });
    for (const name of cluster.names)
      await cluster.logged(name, /"nats-refused".*|"reason":".*Authorization Violation/);
    const health = await ctl(['endpoint', 'health', '--members=n1', ...at(deployment), '--command-timeout=2s'], {
      QUORATECTL_NATS_USER: 'node',
      QUORATECTL_NATS_PASSWORD: 'another battery',
    });
    assert.equal(health.code, 1, health.stdout + health.stderr);
    assert.match(health.stderr, /unhealthy cluster/);
    await nats.reload({ config });
    const client = await connect({ ...target(), user: 'node', password, timeoutMs: 30_000 });
    await client.kv.put('after', 'the reload');
    for (const member of cluster.names) assert.equal((await client.kv.get('after', { member })).count, 1);
    await client.close();
  });
});

describe('TLS', () => {
  const operator = newOperator();
  const credentials = secretFile('user.creds', operator.credentials('app'));
  const strange = secretFile('strange.creds', newOperator().credentials('app'));
  let deployment: Deployment;
  before(async () => {
    deployment = await open(`${operator.config}\n${tlsLines(served)}`, 1, () => ({
      'nats-creds': credentials,
      cacert: ca,
    }));
  });
  after(() => close(deployment));
  const target = () => ({ servers: deployment.cluster.servers, clusterName: 'test', creds: credentials });

  test('a credentials file and the authority of the server', async () => {
    const flags = [...at(deployment), `--nats-creds=${credentials}`, `--cacert=${ca}`];
    await assertWelcome('creds', flags, { ...target(), tls: { ca } });
  });

  test('credentials and the authority as content, in options and in variables', async () => {
    const [creds, pem] = [readFileSync(credentials, 'utf8'), authority.certificate];
    const variables = { QUORATECTL_NATS_CREDS: creds, QUORATECTL_CACERT: pem };
    const shared = await ctl(['get', 'x', ...at(deployment)], { QUORATE_NATS_CREDS: creds, QUORATE_CACERT: pem });
    assert.equal(shared.code, 0, shared.stderr);
    await assertWelcome('content', at(deployment), { ...target(), creds, tls: { ca: pem } }, variables);
    const reason = /the server rejected the credentials in the given content$/;
    await assertTurnedAway({ ...target(), creds: readFileSync(strange, 'utf8'), tls: { ca: pem } }, reason);
  });

  test('credentials and the authority as buffers or URLs, which Node.js takes for files too', async () => {
    for (const read of [(file: string) => readFileSync(file), (file: string) => pathToFileURL(file)]) {
      const files = { creds: read(credentials), tls: { ca: read(ca) } };
      const client = await connect({ ...target(), ...(files as object) });
      await client.close();
    }
  });

  test('after a restart of the server nodes and clients are back', async () => {
    const client = await connect({ ...target(), tls: { ca }, timeoutMs: 30_000 });
    await deployment.nats.restart();
    await client.kv.put('restarted', 'x');
    await client.close();
  });

  test('an authority that is not known, another one, or a server for another host is refused', async () => {
    const untrusted = /\d: its certificate is not signed by an authority that is trusted here \(.*\); configure its CA/;
    await assertTurnedAway(target(), untrusted);
    await assertTurnedAway({ ...target(), tls: { ca: otherCa } }, untrusted);
    const result = await ctl(['get', 'x', ...at(deployment), `--nats-creds=${credentials}`]);
    assert.equal(result.code, 2);
    assert.match(result.stderr, /its certificate is not signed by an authority that is trusted here/);
    const node = await serve(directory, ['--servers', deployment.nats.url, `--nats-creds=${credentials}`]);
    assert.equal(node.code, 2, node.stderr);
    assert.match(node.stderr, /its certificate is not signed by an authority that is trusted here/);
  });

  test('credentials of another operator are refused', async () => {
    const reason = /'Authorization Violation': the server rejected the credentials in ".*strange.creds"$/;
    await assertTurnedAway({ ...target(), creds: strange, tls: { ca } }, reason);
  });
});

describe('TLS on both sides', () => {
  const token = secret('a token for everybody');
  let deployment: Deployment;
  before(async () => {
    const config = `authorization { token: "${token}" }\n${tlsLines(served, `, ca_file: "${ca}", verify: true`)}`;
    const flags = { cacert: ca, cert: ownCertificate, key: ownKey, 'nats-token': token };
    deployment = await open(config, 1, () => flags);
  });
  after(() => close(deployment));
  const target = () => ({ servers: deployment.cluster.servers, clusterName: 'test', token });

  test("one's own certificate and a token", async () => {
    const files = ['--cluster-name=test', `--cacert=${ca}`, `--cert=${ownCertificate}`, `--key=${ownKey}`];
    const flags = [`--servers=${deployment.nats.url}`, ...files];
    const options = { ...target(), tls: { ca, cert: ownCertificate, key: ownKey } };
    await assertWelcome('mutual', flags, options, { QUORATECTL_NATS_TOKEN: token });
    const variables = { QUORATE_NATS_TOKEN: token, QUORATE_CACERT: ca, QUORATE_CERT: ownCertificate };
    const shared = await ctl(['get', 'x', ...at(deployment)], { ...variables, QUORATE_KEY: ownKey });
    assert.equal(shared.code, 0, shared.stderr);
    await assertWelcome(
      'token@',
      files,
      { ...options, token: undefined, servers: tokenAddress() },
      {
        QUORATECTL_SERVERS: tokenAddress(),
      },
    );
  });
  const tokenAddress = (): string => deployment.nats.url.replace('nats://', `tls://${encodeURIComponent(token)}@`);

  test('without a certificate of our own we are not let in, and told so', async () => {
    await assertTurnedAway(
      { ...target(), tls: { ca } },
      /no client certificate was given|it may require a client certificate/,
    );
  });

  test('a client that is set up for TLS refuses a server without it', async (t) => {
    const plain = await withNatsServer(t);
    const wanted = /TLS is configured here, but the server has none/;
    await assertTurnedAway({ servers: plain.url.replace('nats:', 'tls:') }, wanted);
    await assertTurnedAway({ servers: plain.url, tls: { ca } }, wanted);
  });

  test('the certificate of a server must list the address or name that was dialled', async (t) => {
    const elsewhere = authority.issue('server', ['localhost']);
    const lines = tlsLines(elsewhere);
    const server = await withNatsServer(t, { config: lines });
    const options = { servers: server.url, tls: { ca }, timeoutMs: 500 };
    await assertTurnedAway(options, /its certificate: .*127\.0\.0\.1 is not in the cert's list/);
    await (await connect({ ...options, servers: server.url.replace('127.0.0.1', 'localhost') })).close();
  });
});

/** Each line of it is kept secret. */
function secretFile(name: string, content: string): string {
  for (const line of content.split('\n')) if (line !== '' && !line.startsWith('-')) secret(line);
  return temporaryFile(name, content);
}
