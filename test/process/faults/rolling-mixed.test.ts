/** A rolling restart of the nodes, the leader among them, and of three NATS servers, while everything is asked. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ChildProcess } from 'node:child_process';
import { endChild } from '../../../server/process/process-control.js';
import { startNatsServers } from '../../../cli/up/nats-server.js';
import { freePorts } from '../support/ports.js';
import { assertKept, startLoad } from '../support/load.js';
import { startMixedLoad } from '../support/mixed-load.js';
import { withCluster } from '../support/with-cluster.js';
import { leaderOf } from '../support/cluster.js';
import { directoryOnDisk } from '../../support/directories.js';

test('SIGTERM of each node, the leader twice, under calls of every kind: none fails, no write is lost', async (t) => {
  const cluster = await withCluster({}, t);
  const client = await cluster.connect();
  const load = await startMixedLoad(cluster);
  const writes = startLoad(client);
  const more = () => Promise.all([load.more(5), writes.more(80)]);
  const restart = async (name: string) => {
    await more();
    await load.during(cluster.kill(name, 'SIGTERM'));
    assert.deepEqual(await cluster.ended(name), { code: 0, signal: null }, cluster.output(name));
    await more();
    await cluster.start(name);
  };
  const first = await leaderOf(client, cluster.names);
  await restart(first);
  const second = await leaderOf(client, cluster.names);
  for (const name of cluster.names) if (name !== first && name !== second) await restart(name);
  await restart(second);
  await writes.stop();
  assert.deepEqual([...(await load.stop()), ...writes.failures], []);
  await assertKept(client, writes);
});

test('a restart of three NATS servers, one after the other, under calls of every kind: none fails', async (t) => {
  const directory = directoryOnDisk();
  const [port = 0] = await freePorts(3);
  const servers = await startNatsServers(directory, 3, port);
  const processes: ChildProcess[] = servers.map((server) => server.process);
  const cluster = await withCluster({ servers: servers.map(({ url }) => url) }, t);
  t.after(() => Promise.all(processes.map((each) => endChild(each, 20_000))));
  const load = await startMixedLoad(cluster);
  for (const [at, server] of servers.entries()) {
    await load.more(5);
    await load.during(endChild(processes[at] as ChildProcess, 20_000));
    await load.more(5);
    processes[at] = server.launch();
    await load.more(20);
  }
  assert.deepEqual(await load.stop(), []);
});
