/** A replica has no users, so it serves protected keys, or other machines, only if a flag says so. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { errorOf } from '../../common/api/errors.js';
import { checkedLogin, refuseAuth, replicaListeners } from '../../replica/auth-guard.js';
import type { Replica } from '../../replica/core/replica.js';
import { replicaOptions } from '../../replica/options.js';
import { resolveOptions } from '../../server/config/config.js';
import type { ClusterPort } from '../../transport/etcd-api/cluster-port.js';
import { newAuthority } from '../access/certificates.js';
import { only } from '../model/replace.js';
import { temporaryDirectory } from '../support/directories.js';

const valuesOf = (flags: Record<string, string>) => resolveOptions(replicaOptions, { flags, environment: {} });
const ALLOWED = { 'allow-anonymous-reads': 'true' };

test('[safety] a login needs --allow-anonymous-reads, and so does each later start with that copy', async () => {
  const directory = temporaryDirectory();
  const file = join(directory, 'password');
  const login = { user: 'edge', 'password-file': file };
  const start = (flags: Record<string, string>) => checkedLogin(valuesOf(flags), directory);
  writeFileSync(file, 'first\n');
  await assert.rejects(start(login), /--allow-anonymous-reads/);
  assert.equal(await start({}), undefined);

  const given = await start({ ...login, ...ALLOWED });
  assert.deepEqual([given?.username, given?.password()], ['edge', 'first']);
  await assert.rejects(start({}), /had auth enabled/);
  assert.equal(await start(ALLOWED), undefined);

  for (const text of ['second', '']) {
    writeFileSync(file, text);
    assert.equal(given?.password(), 'second');
  }
});

test('[safety] a listener for other machines needs client certificates or a flag', () => {
  const { certificate, key } = newAuthority('root').issue('server', ['localhost']);
  const directory = temporaryDirectory();
  const files = { 'cert-file': join(directory, 'tls.crt'), 'key-file': join(directory, 'tls.key') };
  writeFileSync(files['cert-file'], certificate);
  writeFileSync(files['key-file'], key);
  const tls = { ...files, 'listen-client-urls': 'https://0.0.0.0:2379' };
  const listeners = (flags = {}) => replicaListeners(valuesOf({ ...tls, ...flags }));
  assert.throws(listeners, /a replica has no users.*--trusted-ca-file.*--insecure-listen/);
  assert.throws(() => listeners({ user: 'copier', ...ALLOWED }), /a replica has no users/);
  for (const flags of [{ 'insecure-listen': 'true' }, { 'trusted-ca-file': files['cert-file'] }]) {
    assert.equal(listeners(flags)?.[0]?.needsUsers, undefined);
  }
});

test('[safety] a replica without a login stops once the cluster demands one, and does not start again', async () => {
  const directory = temporaryDirectory();
  const replica = only<Replica>({ status: () => only({ state: 'cutOff' }) });
  const cluster = only<ClusterPort>({ request: () => Promise.reject(errorOf('UserEmpty')) });
  await assert.rejects(refuseAuth(replica, cluster, directory), /has auth enabled/);
  await assert.rejects(checkedLogin(valuesOf({}), directory), /had auth enabled/);
});
