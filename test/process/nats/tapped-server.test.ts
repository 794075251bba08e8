/** A silent subscriber to `>` keeps NATS from reporting "no responders". Clients then go by the silence. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from 'nats';
import { isError, type QuorateError } from '../../../common/api/errors.js';
import { until } from '../../support/until.js';
import { type ScopedCluster, withCluster } from '../support/with-cluster.js';

async function tap(cluster: ScopedCluster, server: string): Promise<void> {
  const nats = await connect({ servers: server });
  cluster.beforeStop(() => nats.close());
  nats.subscribe('>', { callback: () => undefined });
  await nats.flush();
}

test('a call times out, with "no leader" as the cause, when the quorum is lost', async (t) => {
  const cluster = await withCluster({ nodes: 2 }, t);
  const client = await cluster.connect();
  await client.text.put('a', '', { timeoutMs: 20_000 });
  await tap(cluster, cluster.servers[0] ?? '');
  await cluster.kill(cluster.names[0] ?? '');
  await until('a timeout is caused by "no leader"', () =>
    client.text.put('a', '', { timeoutMs: 4_000 }).then(
      () => assert.fail('there is no quorum'),
      (error: QuorateError) => isError(error, 'Timeout') && isError(error.cause, 'NoLeader'),
    ),
  );
});
