/** Writes under faults, loses all data directories, and compares restores with the recorded answers. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { program } from '../../../cli/up/node-process.js';
import { type Client, op } from '../../../client/index.js';
import { hex16 } from '../../../common/base/bytes.js';
import { Archive } from '../../../store/archive/archive.js';
import { FileDisk } from '../../../store/engine/file-disk.js';
import { withCluster } from '../support/with-cluster.js';
import { enableAuthWithRoot } from '../../support/root-user.js';
import { until } from '../../support/until.js';

const MEMBERS = ['n1', 'n2', 'n3'];
const cluster = await withCluster({
  nodes: 0,
  flags: (name) => ({
    'initial-members': MEMBERS.includes(name) ? MEMBERS.join() : name,
    'snapshot-count': '100',
    'bcrypt-cost': '4',
    ...(name !== 'reader' && { archive: '1d', 'backup-dir': name === 'n3' ? separate : shared }),
  }),
});
const shared: string = join(cluster.directory, 'shared');
const separate: string = join(cluster.directory, 'separate');
const login = () => cluster.connect({ username: 'root', userPassword: 'secret', timeoutMs: 60_000 });
const run = promisify(execFile);

/** A restore renames leases, so only their presence is compared. */
async function read(client: Client) {
  const { header, kvs } = await client.kv.get('k/', { prefix: true });
  const keys = kvs.map((kv) => ({ ...kv, lease: Boolean(kv.lease) }));
  return { revision: header.revision, time: new Date(Date.now() + 1).toISOString(), keys };
}
type Moment = Awaited<ReturnType<typeof read>>;

async function write(client: Client, round: number): Promise<Moment> {
  const { kv, lease } = client;
  await Promise.all(Array.from({ length: 20 }, (_, at) => kv.put(`k/${at % 7}/${at + round}`, `${round}`)));
  const [kept, revoked] = [await lease.grant(3_600_000), await lease.grant(3_600_000)];
  await kv.put(`k/kept/${round}`, '', { lease: kept.id });
  await kv.put('k/revoked', '', { lease: revoked.id });
  await kv
    .txn()
    .then(op.delete(`k/${round}/`, { prefix: true }), op.put('k/round', `${round}`))
    .commit();
  await lease.revoke(revoked.id);
  return read(client);
}

/** Gives the flag that names the cluster. */
function untilArchived(member: string, { revision }: Moment): Promise<string> {
  const archive = new Archive(new FileDisk('.'), [shared, separate]);
  const find = async () => {
    for (const { cluster: id } of await archive.clusters()) {
      const { restorable } = await archive.survey(id);
      const isReached = restorable.some(({ last }) => last >= revision);
      if (isReached && ((await archive.ends(id)).members.get(member)?.revision ?? 0) >= revision)
        return `--cluster-id=${hex16(id)}`;
    }
    return undefined;
  };
  return until(`${member} has archived revision ${revision}`, find, { every_ms: 100 });
}

async function lose(name: string): Promise<void> {
  await cluster.kill(name);
  rmSync(cluster.dataDirectory(name), { recursive: true });
}

function restore(name: string, ...flags: string[]) {
  const target = [`--name=${name}`, '--cluster-name=test', `--data-dir=${cluster.dataDirectory(name)}`];
  return run(process.execPath, [program, 'restore', shared, separate, '--discard-auth', ...target, ...flags]);
}

async function assertRestores(moment: Moment, ...flags: string[]): Promise<void> {
  await restore('reader', ...flags);
  await cluster.start('reader');
  const client = await cluster.connect({ timeoutMs: 60_000 });
  assert.deepEqual((await read(client)).keys, moment.keys);
  await lose('reader');
}

test(
  'a lost cluster is restored to each recorded moment, or the restore is refused',
  { timeout: 300_000 },
  async () => {
    await Promise.all(MEMBERS.map((name) => cluster.start(name)));
    await cluster.untilOutput(() => MEMBERS.some((name) => cluster.output(name).includes('scheduled backup written')));
    const client = await login();
    await enableAuthWithRoot(client.auth, 'secret');
    const early = await write(client, 1);

    // n3 misses revisions that are compacted, and reads the later ones from the snapshot that it installs.
    await untilArchived('n3', early);
    await cluster.kill('n3');
    const compacted = await write(client, 2);
    for (let turn = 0; turn < 20; turn++)
      await Promise.all(Array.from({ length: 50 }, () => client.kv.put('filler', '')));
    await client.kv.compact(compacted.revision);
    const missed = await write(client, 3);
    await cluster.start('n3');
    await cluster.logged('n3', /snapshot received/);
    await Promise.all([write(client, 4), cluster.kill('n1')]);
    await cluster.start('n1');
    const last = await write(client, 5);
    const [first = ''] = await Promise.all(MEMBERS.map((name) => untilArchived(name, last)));
    await Promise.all(MEMBERS.map(lose));

    await assertRestores(early, `--to-time=${early.time}`);
    await assertRestores(last);

    // A restored cluster archives in the same directory, and is lost too.
    await restore('next', `--to-revision=${missed.revision}`);
    await cluster.start('next');
    const next = await cluster.connect({ timeoutMs: 60_000 });
    assert.deepEqual((await read(next)).keys, missed.keys);
    const later = await write(next, 6);
    const second = await untilArchived('next', later);
    await lose('next');
    await assert.rejects(restore('reader'), /files of 2 clusters/);
    await assertRestores(later, second);

    const filesOf = (member: string): string[] =>
      readdirSync(shared)
        .filter((name) => name.includes(`-${member}-`) && !name.endsWith('.db'))
        .map((name) => join(shared, name));
    for (const path of filesOf('n1'))
      writeFileSync(
        path,
        readFileSync(path).map((byte, at) => byte ^ Number(at % 100 === 99)),
      );
    const inGap = [first, `--to-revision=${compacted.revision}`];
    await assertRestores(compacted, ...inGap);
    for (const path of filesOf('n2')) rmSync(path);
    for (const name of readdirSync(shared))
      if (name.endsWith('.db') && !name.endsWith('-r1.db')) rmSync(join(shared, name));
    await assert.rejects(restore('reader', ...inGap), { code: 4, stderr: /restorable revision is \d+/ });
  },
);
