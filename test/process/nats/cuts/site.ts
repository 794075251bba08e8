/** Four NATS servers. The members n1 to n3 are at the first three, and stay there, as with servers of their own. */
import { after } from 'node:test';
import { connect as connectNats } from 'nats';
import { eventually } from '../../../support/until.js';
import { startNatsCluster } from '../../support/nats-server.js';
import { withCluster } from '../../support/with-cluster.js';
import { Routes } from './routes.js';

/** The indexes of the servers. */
export const AT_LEADER = 0;
export const AT_FOLLOWER = 2;
export const AT_NO_MEMBER = 3;

export type Site = Awaited<ReturnType<typeof startSite>>;

/** `isTapped`: each server has a subscriber to `>`, so NATS never reports "no responders". */
export async function startSite(isTapped: boolean) {
  const routes = new Routes();
  const nats = await startNatsCluster(4, { routeProxy: routes.routeProxy, config: (at) => `server_name: s${at}` });
  const urlOf = (server: number): string => nats.urls[server] ?? '';
  const cluster = await withCluster({
    servers: nats.urls,
    flags: (name) => ({ servers: urlOf(Number(name.slice(1)) - 1), 'ignore-announced-servers': 'true' }),
  });
  after(() => nats.stop());
  for (const url of isTapped ? nats.urls : []) {
    const tap = await connectNats({ servers: url, ignoreClusterUpdates: true });
    cluster.beforeStop(() => tap.close());
    tap.subscribe('>', { callback: () => undefined });
    await tap.flush();
  }
  const admin = await cluster.connect({ servers: [urlOf(AT_LEADER)], ignoreAnnouncedServers: true });

  /** Resolves when all routes are open, and n1 leads the two others. */
  async function settle(): Promise<void> {
    await nats.meshed();
    await eventually('n1 leads the others', async () => {
      const { role } = await admin.maintenance.status('n1');
      if (role !== 'leader') await admin.maintenance.moveLeader('n1');
      for (const member of cluster.names) await admin.kv.get('key', { member });
    });
  }

  async function whileStalled(names: readonly string[], work: () => Promise<void>): Promise<void> {
    for (const name of names) await cluster.kill(name, 'SIGSTOP');
    await work().finally(() => Promise.all(names.map((name) => cluster.kill(name, 'SIGCONT'))));
  }

  async function whileDown(names: readonly string[], work: () => Promise<void>): Promise<void> {
    await Promise.all(names.map((name) => cluster.kill(name)));
    await work().finally(() => Promise.all(names.map((name) => cluster.start(name))));
  }

  return { routes, nats, cluster, admin, urlOf, settle, whileStalled, whileDown };
}
