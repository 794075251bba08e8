/** Tasks and queues shared with the last release's clients and etcd's recipes, through kills and a failover. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { test, type TestContext } from 'node:test';
import { pathToFileURL } from 'node:url';
import type { Task } from '../../../client/index.js';
import { toText } from '../../../common/base/bytes.js';
import { buildReleased, releasedIsMissing as noRelease } from '../../process/faults/released-build.js';
import { leaderOf } from '../../process/support/cluster.js';
import { startTestEtcdApi } from '../../process/support/etcd-api.js';
import { endWithThisProcess } from '../../process/support/processes.js';
import { shortLivedFlags, withCluster } from '../../process/support/with-cluster.js';
import { projectRoot } from '../../support/directories.js';
import { until } from '../../support/until.js';
import { buildGoProgram, hasGoClient } from '../go-program.js';
import type { Part } from './participant.js';

const COUNT = 25;

async function stage(t: TestContext) {
  const roots = { old: await buildReleased(), new: projectRoot };
  const cluster = await withCluster({ nodes: 3 }, t);
  const client = await cluster.connect({ timeoutMs: 60_000 });
  const lines: { readonly by: string; readonly kind: string; readonly item: string }[] = [];
  const start = (by: string, program: string, words: readonly string[]) => {
    const child = spawn(program, words, { stdio: ['pipe', 'pipe', 'inherit'] });
    endWithThisProcess(child);
    cluster.beforeStop(() => child.kill('SIGKILL'));
    createInterface(child.stdout).on('line', (line) => {
      const [kind = '', item = ''] = line.split(' ');
      lines.push({ by, kind, item });
    });
    return child;
  };
  const takePart = (version: keyof typeof roots, own: Pick<Part, 'name' | 'recipe' | 'count' | 'worker'>) => {
    const url = pathToFileURL(join(roots[version], 'dist/client/index.js')).href;
    const part: Part = { client: url, servers: cluster.servers, clusterName: cluster.clusterName, ...own };
    const program = join(import.meta.dirname, 'participant.js');
    return start(own.name, process.execPath, [...shortLivedFlags, program, JSON.stringify(part)]);
  };
  const linesOf = (wanted: string) => lines.filter(({ kind }) => kind === wanted);
  const killLeader = async () => cluster.kill(await leaderOf(client, cluster.names));
  return { cluster, client, start, takePart, linesOf, killLeader };
}

test('each task gets one result, from a worker of either version', { skip: noRelease }, async (t) => {
  const { client, takePart, linesOf, killLeader } = await stage(t);
  const records: Task[] = [];
  const watcher = client.watch('jobs/task/', { prefix: true, startRevision: 1 });
  watcher.on('put', ({ kv }) => records.push(JSON.parse(toText(kv.value) ?? '') as Task));
  const finished = () => records.filter(({ state }) => state === 'Finished');
  const recipe = 'tasks';
  const doomed = [
    takePart('old', { name: 'old-doomed', recipe, count: 0, worker: { ttlMs: 6_000 } }),
    takePart('new', { name: 'new-doomed', recipe, count: 0, worker: { ttlMs: 6_000, concurrency: 3 } }),
  ];
  const survivors = [
    takePart('old', { name: 'old', recipe, count: COUNT }),
    takePart('new', { name: 'new', recipe, count: COUNT }),
  ];
  await until('all run a task', () => new Set(linesOf('began').map(({ by }) => by)).size === 4);
  for (const child of survivors) child.stdin.write('\n');
  await until('a task has finished', () => finished().length > 0);
  for (const child of doomed) child.kill('SIGKILL');
  await killLeader();
  await until('all tasks have finished', () => new Set(finished().map(({ name }) => name)).size === 2 * COUNT);

  assert.equal(finished().length, 2 * COUNT);
  for (const { name, result, worker, attempt, failures } of finished()) {
    assert.deepEqual([result, failures.length], [`${worker} ${attempt}`, attempt - 1], name);
    assert.equal(records.findLast((record) => record.name === name)?.state, 'Finished', name);
  }
  assert.equal((await client.kv.get('jobs/claim/', { prefix: true })).count, 0);
});

const noGo = !hasGoClient() && "needs the sources of etcd's Go client";

test("each item goes to one consumer, of either version or etcd's", { skip: noRelease || noGo }, async (t) => {
  const program = await buildGoProgram('test/interop/recipes/go-queues', 'go-queues');
  const { cluster, client, start, takePart, linesOf, killLeader } = await stage(t);
  const etcdApi = await startTestEtcdApi(cluster);
  cluster.beforeStop(() => etcdApi.close());
  const recipe = 'queues';
  const doomed = takePart('new', { name: 'doomed', recipe, count: 0 });
  takePart('old', { name: 'old', recipe, count: COUNT });
  takePart('new', { name: 'new', recipe, count: COUNT });
  await until('both versions add items', () => new Set(linesOf('put').map(({ by }) => by)).size === 2);
  start('go', program, [etcdApi.url, 'go', String(COUNT)]);
  await until("etcd's client adds items", () => linesOf('put').some(({ by }) => by === 'go'));
  doomed.kill('SIGKILL');
  await killLeader();
  await until('all items are added', () => linesOf('produced').length === 6);

  const got = () => linesOf('got').map(({ item }) => item);
  const missing = () => linesOf('put').filter(({ item }) => !got().includes(item));
  const isEmpty = async (queue: string) => (await client.kv.get(queue, { prefix: true })).count === 0;
  await until('the queues are empty', async () => (await isEmpty('plain/')) && isEmpty('ranked/'));
  // The killed consumer may have taken an item from each queue.
  await until('all other items have arrived', () => missing().length <= 2 + linesOf('doubt').length);
  assert.equal(new Set(got()).size, got().length);
  t.diagnostic(
    ['old', 'new', 'go']
      .map((name) => `${name} got ${linesOf('got').filter(({ by }) => by === name).length}`)
      .join(', '),
  );
});
