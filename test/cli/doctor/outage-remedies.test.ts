/** Each test stops a cluster in memory whose members all run, follows the doctor's advice, and sees it well again. */
import assert from 'node:assert/strict';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import type { MorePorts } from '../../../test-kit/testing/member.js';
import type { PeerTransport } from '../../../transport/ports/peers.js';
import { replace } from '../../model/replace.js';
import { dataDirectories } from './data-directories.js';
import { doctorAt, patient } from './in-memory.js';

test('no-leader: members that clients reach can reach each other again', async (t) => {
  const routes: PeerTransport[] = [];
  const morePorts: MorePorts = ({ peers }) => {
    routes.push(peers);
    return {};
  };
  const { cluster, finds, isWell } = await patient(t, { members: 3, morePorts });
  for (const peers of routes) peers.isolate(3_600_000);
  await cluster.advance(5_000);
  await finds('no-leader', /^No leader is elected.*Check that the NATS servers reach each other/);
  for (const peers of routes) peers.isolate(0);
  await cluster.advance(5_000);
  await isWell();
});

test('states-differ: a backup is restored', async (t) => {
  const directories = dataDirectories();
  /** On their first directories, no two members have the same hash. */
  const morePorts: MorePorts = (own, name) => {
    const hashKv: typeof own.kv.hashKv = async (revision) => {
      const found = await own.kv.hashKv(revision);
      return { ...found, hash: Number(name.slice(1)) };
    };
    return { kv: replace(own.kv, { hashKv }), ...directories.morePorts(own, name) };
  };
  const { cluster, client, run, finds } = await patient(t, {
    members: 3,
    morePorts,
    settings: { hash_check_ms: 10_000 },
  });
  await run(client.kv.put('key', 'saved'));
  const backup = await run(client.maintenance.snapshot().then(buffer));
  await cluster.advance(15_000);
  await finds('states-differ', /CORRUPT alarm.*DANGER: Restore a backup/);

  await directories.startAnew(cluster, backup);
  await cluster.advance(15_000);
  const restored = await doctorAt(cluster);
  await restored.isWell();
  assert.equal((await run(restored.client.kv.get('key'))).count, 1);
});
