/** Each test causes a trouble at a replica in memory, follows the doctor's advice, and sees the replica well again. */
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import type { Replica } from '../../../replica/core/replica.js';
import type { ClientLink } from '../../../transport/ports/link.js';
import { replicasSubject } from '../../../transport/subjects.js';
import { encodeReplicaStatus } from '../../../transport/wire/replica-status.js';
import { edge } from '../../replica/memory-replica.js';
import { dataDirectories } from './data-directories.js';
import { doctorAt, textOf } from './in-memory.js';

const LOCAL = { serializable: true };

/** A replica in memory subscribes to nothing, so the doctor's link hands over the status of the last one started. */
async function replicated(...given: Parameters<typeof edge>) {
  const site = await edge(...given);
  let replica: Replica | undefined;
  const withReplica = (link: ClientLink): ClientLink => {
    const requestMany: ClientLink['requestMany'] = (subject, body, headers, within_ms, receive) => {
      if (subject === replicasSubject('quorate') && replica !== undefined) {
        receive({ subject, headers, body: encodeReplicaStatus(replica.status()) });
      }
      return link.requestMany(subject, body, headers, within_ms, receive);
    };
    return Object.create(link, { requestMany: { value: requestMany } }) as ClientLink;
  };
  const start: typeof site.start = async (state, options) => {
    const started = await site.start(state, options);
    replica = started.replica;
    return started;
  };
  const newDoctor = () => doctorAt(site.cluster, withReplica);
  const { diagnosis, finds, isWell } = await newDoctor();
  return { ...site, start, newDoctor, diagnosis, finds, isWell };
}

test('replica-cut-off: the link is mended', async (t) => {
  const { start, put, faults, finds, isWell } = await replicated(t);
  const { becomes, get } = await start();
  faults.isDown = true;
  await becomes('cutOff');
  await put('/a/k', 'missed');
  await finds('replica-cut-off', /edge reports: the cluster does not answer.*Check the leaf node/);
  faults.isDown = false;
  await becomes('following');
  await isWell();
  assert.equal(await get('/a/k'), 'missed');
});

test('replica-halted: a cluster that was founded empty is restored from the right backup', async (t) => {
  const { morePorts, startAnew } = dataDirectories();
  const { cluster, client, run, start, put, finds, newDoctor } = await replicated(t, {}, morePorts);
  await put('/a/k', 'saved');
  const backup = await run(client.maintenance.snapshot().then(buffer));
  await put('/a/k', 'later');
  const { becomes, get } = await start();
  await startAnew(cluster);
  await becomes('halted');
  await finds('replica-halted', /but the copy is of cluster.*DANGER: Restore the right backup/);
  await startAnew(cluster, backup);
  await becomes('following');
  const { isWell } = await newDoctor();
  await isWell();
  assert.equal(await get('/a/k', LOCAL), 'saved');
});

test('replica-copying: the count grows, and waiting ends the copy', async (t) => {
  const { cluster, client, run, start, diagnosis, isWell } = await replicated(t, {
    '/a/': { 'read-bytes-per-second': 10_000 },
  });
  await run(Promise.all(Array.from({ length: 3_000 }, (_, n) => client.kv.put(`/a/${n}`, 'v'.repeat(1_000)))));
  const { store } = await start('copying');
  const copied = async (): Promise<number> => {
    const { findings } = await diagnosis();
    const text = textOf(findings.find(({ kind }) => kind === 'replica-copying') ?? assert.fail('it is not found'));
    const [, keys = ''] = /([\d,]+) of 3,000 keys copied.*Wait while the number/.exec(text) ?? assert.fail(text);
    return Number(keys.replace(',', ''));
  };
  await cluster.advance(31_000);
  const first = await copied();
  // The count grows by whole pages, and one page can take a minute at this rate.
  await cluster.advance(90_000);
  assert.ok((await copied()) > first);
  assert.ok(await cluster.until(() => store.hasCopy, 600_000));
  // The reads that the limit has refused are a finding for a while.
  await cluster.advance(300_000);
  await isWell();
});

test('replica-behind: a replica catches up once it has a faster disk', async (t) => {
  const { cluster, directory, start, put, finds, isWell } = await replicated(t);
  const { get } = await start();
  const disk = new EventEmitter();
  const faster = once(disk, 'faster');
  directory.engines.beforeWrite = async () => {
    await faster;
  };
  await put('/a/k', 'late');
  await cluster.advance(31_000);
  await finds('replica-behind', /^Replica edge is behind.*revision 1,.*faster network or disk/);
  disk.emit('faster');
  await cluster.advance(2_000);
  await isWell();
  assert.equal(await get('/a/k', LOCAL), 'late');
});
