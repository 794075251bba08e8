/** Recipes still open when their client, session or cluster goes: each fails with a reason, and the program ends. */
import assert from 'node:assert/strict';
import { fork } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import * as quorate from '../../../client/index.js';
import { type OpenRecipesNews, type OpenRecipesTask, type Outcomes, recipes } from '../support/open-recipes.js';
import { withCluster } from '../support/with-cluster.js';

const cluster = await withCluster({ nodes: 1 });

/** `meanwhile` comes between the opening of all recipes and the closing. */
async function play(closes: OpenRecipesTask['closes'], meanwhile: () => Promise<void>): Promise<Outcomes> {
  const { servers, clusterName } = cluster;
  const task: OpenRecipesTask = { servers, clusterName, closes, prefix: randomUUID() };
  const program = fileURLToPath(new URL('../support/open-recipes.js', import.meta.url));
  const child = fork(program, [JSON.stringify(task)], { stdio: ['ignore', 'inherit', 'pipe', 'ipc'] });
  let output = '';
  child.stderr?.setEncoding('utf8').on('data', (text: string) => (output += text));
  const ended = once(child, 'close');
  const next = async (): Promise<OpenRecipesNews> => {
    const news = once(child, 'message').then(([message]) => message as OpenRecipesNews);
    return Promise.race([news, ended.then(() => assert.fail(`the program ended: ${output}`))]);
  };
  assert.equal(await next(), 'open');
  await meanwhile();
  child.send('close');
  const outcomes = (await next()) as Outcomes;
  const [code] = (await ended) as [number | null];
  assert.deepEqual([code, output], [0, '']);
  return outcomes;
}

test('every recipe of the package is opened here', () => {
  const others = ['compare', 'connect', 'diffValues', 'keyExists', 'keyMissing', 'op'];
  const functions = Object.entries(quorate).filter(
    ([name, value]) => typeof value === 'function' && !others.includes(name) && !name.endsWith('Error'),
  );
  assert.deepEqual(Object.keys(recipes).sort(), functions.map(([name]) => name).sort());
});

const closedClient = 'quorate: the client is closed';

/** The errors when only the client was closed; a wait through a session reports how the session ended. */
const outcomesWhere = (sessionEnd: string): Outcomes => ({
  'createBarrier wait': closedClient,
  'openConfig save': closedClient,
  'createDoubleBarrier enter': `etcdserver: request canceled (${sessionEnd})`,
  'createDoubleBarrier leave': `etcdserver: request canceled (${sessionEnd})`,
  'createElection campaign': `quorate: election: session is expired (${sessionEnd})`,
  'createElection observe': closedClient,
  'leaderOf ask': closedClient,
  'observeLeader leader': closedClient,
  'observeLeader nobody': closedClient,
  'resumeElection proclaim': `election: not leader (${sessionEnd})`,
  'createLivenessProbe watch': closedClient,
  'createMutex lock': `mutex: session is expired (${sessionEnd})`,
  'exclusively repeating': closedClient,
  'oncePerTick job': closedClient,
  'createPriorityQueue dequeue': closedClient,
  'createQueue dequeue': closedClient,
  'createRwMutex read': `mutex: session is expired (${sessionEnd})`,
  'createRwMutex write': `mutex: session is expired (${sessionEnd})`,
  'createSemaphore lock': `mutex: session is expired (${sessionEnd})`,
  'sharePartitions worker': closedClient,
  'createServiceRegistry watch': closedClient,
  'planUndo write': closedClient,
  'transact commit': closedClient,
  'createTaskScheduler follow': closedClient,
  // A worker ends without an error when its session is over, also in the middle of a task.
  'createTaskScheduler busy': 'resolved',
  'createTaskScheduler idle': 'resolved',
  'createWorkflow idle': closedClient,
  'createWorkflow busy': closedClient,
  'startWork report': closedClient,
  'startWork follow': closedClient,
  'followWork begin': closedClient,
  'openView failed': closedClient,
  'openView reached': closedClient,
  'openSession lost': closedClient,
});

test('the client is closed', async () => {
  assert.deepEqual(await play('client', () => Promise.resolve()), outcomesWhere(closedClient));
});

test('the sessions are closed, then the client', async () => {
  const outcomes = await play('sessions', () => Promise.resolve());
  assert.deepEqual(outcomes, outcomesWhere('quorate: the session is closed'));
});

test('the node and the NATS server are gone when the client is closed', async () => {
  const killAll = async (): Promise<void> => {
    await Promise.all([cluster.stopNats('SIGKILL'), ...cluster.names.map((name) => cluster.kill(name))]);
  };
  assert.deepEqual(await play('client', killAll), outcomesWhere(closedClient));
});
