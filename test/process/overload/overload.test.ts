/** Real members under a fleet that is far too large. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { op } from '../../../client/index.js';
import { doctorOf } from '../../cli/doctor/doctor.js';
import { leaderOf } from '../support/cluster.js';
import { freePorts } from '../support/ports.js';
import { withCluster } from '../support/with-cluster.js';
import { runFleet } from './fleet.js';

test('an overloaded leader serves a modest client, and its log, its metrics and doctor say why', async (t) => {
  const ports = await freePorts(3);
  const urlOf = (name: string): string => `http://127.0.0.1:${ports[Number(name.slice(1)) - 1]}`;
  const flags = (name: string) => ({ 'listen-metrics-urls': urlOf(name) });
  const cluster = await withCluster({ steadyLeader: true, flags }, t);
  const client = await cluster.connect({ timeoutMs: 60_000 });
  const leader = await leaderOf(client, cluster.names);
  for (const half of [0, 100]) {
    const puts = Array.from({ length: 100 }, (_, n) => op.put(`fleet/${half + n}`, 'v'.repeat(256)));
    await client.kv
      .txn()
      .then(...puts)
      .commit();
  }

  const stop = new AbortController();
  const { servers, clusterName: cluster_name } = cluster;
  const callers = { work: ['list'], callers: 5_000, timeout_ms: 1_000, pause_ms: 0 } as const;
  const fleet = runFleet({ servers, cluster_name, ...callers, seconds: 300 }, stop.signal);
  try {
    await cluster.logged(leader, /"code":"overloaded".*"busiest_client":"unnamed/);
    const metrics = await (await fetch(`${urlOf(leader)}/metrics`)).text();
    assert.match(metrics, /^quorate_overloaded 1$/m);
    await client.text.put('modest', 'served');
    assert.equal(await client.text.get('modest'), 'served');
    await doctorOf(cluster).finds('overloaded', new RegExp(`^${leader} is overloaded, and .*"fleet/"`));
  } finally {
    stop.abort();
  }
  assert.deepEqual((await fleet).final_errors, []);
  await doctorOf(cluster).clears('overloaded');
});
