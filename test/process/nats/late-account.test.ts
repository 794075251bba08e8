/** NATS drops the subscriptions of an account that a server does not know yet. Nodes and clients renew them. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { connect } from 'nats';
import { until } from '../../support/until.js';
import { startNatsCluster } from '../support/nats-server.js';
import { withCluster } from '../support/with-cluster.js';

const LOGIN = { 'nats-user': 'q', 'nats-password': 'q' };

/** Two servers, of which only the first has the account. */
async function withLateServer(t: TestContext, isUnadvertised: boolean) {
  const withAccount = new Set([0]);
  const accountsOf = (index: number): string =>
    withAccount.has(index) ? 'quorate { users: [{ user: q, password: q }] }' : '';
  const config = (index: number): string =>
    `accounts { shop { users: [{ user: s, password: s }] }\n${accountsOf(index)} }`;
  const nats = await startNatsCluster(2, { config, isUnadvertised });
  t.after(() => nats.stop());
  const [first = '', late = ''] = nats.urls;
  const addAccount = (): Promise<void> => {
    withAccount.add(1);
    return nats.reload(1);
  };
  return { first, late, addAccount };
}

test('a node that misses a member names the server that lacks its account, and is later reached there', async (t) => {
  const { first, late, addAccount } = await withLateServer(t, false);
  const cluster = await withCluster({ nodes: 3, servers: [first], flags: LOGIN }, t);
  await cluster.kill('n3');
  const warning = new RegExp(`nats-account-missing.*${new URL(late).port}`);
  await cluster.untilOutput(() => cluster.names.some((name) => warning.test(cluster.output(name))));
  await addAccount();
  const plain = await connect({ servers: late, user: 'q', pass: 'q' });
  cluster.beforeStop(() => plain.close());
  for (const subject of [`${cluster.clusterName}.kv.range`, '$SRV.INFO.quorate']) {
    await until(`${subject} is served`, () =>
      plain.request(subject, '{"key":"a"}').then(
        () => true,
        () => false,
      ),
    );
  }
});

test('nodes that cannot dial the late server create their cluster with a node there', async (t) => {
  const { first, late, addAccount } = await withLateServer(t, true);
  const cluster = await withCluster({ nodes: 0, servers: [first], flags: LOGIN }, t);
  const flags = { 'initial-members': 'a,b,c' };
  for (const name of ['a', 'b']) cluster.launch(name, name, flags);
  for (const name of ['a', 'b']) await cluster.logged(name, /waiting-for-members/);
  await addAccount();
  cluster.launch('c', 'c', { ...flags, servers: late });
  for (const name of ['a', 'b', 'c']) await cluster.logged(name, /ready: /);
  const client = await cluster.connect({ servers: [late], user: 'q', password: 'q', timeoutMs: 20_000 });
  for (const member of ['a', 'b', 'c']) assert.equal((await client.maintenance.status(member)).name, member);
});
