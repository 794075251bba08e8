/** A cluster that lasts as long as a test file or one test, and the clean-up of what uses it. */
import { after, type TestContext } from 'node:test';
import { connect as connectNats, type NatsConnection } from 'nats';
import { type Client, connect, type ConnectOptions } from '../../../client/index.js';
import { startTestCluster, type ProcessCluster, type ProcessClusterOptions } from './cluster.js';

/**
 * For processes that run for seconds: the optimizing compiler would take more processor time than it saves. With a
 * given heap size, a node does not start a second time to grow its heap.
 */
export const shortLivedFlags = ['--no-opt', '--max-old-space-size=4096'];

export interface ScopedCluster extends ProcessCluster {
  /** Connects a client, which is closed before the cluster stops. */
  connect(options?: Partial<ConnectOptions>): Promise<Client>;
  /** The same for a plain NATS connection. */
  connectNats(): Promise<NatsConnection>;
  /** Runs `cleanUp` while the cluster still serves; the last one registered runs first. */
  beforeStop(cleanUp: () => unknown): void;
}

/** Passwords are hashed at the lowest cost, unless a flag says otherwise. Another program may not know that flag. */
function flagsOf({ flags, program }: ProcessClusterOptions) {
  return (name: string) => ({
    ...(program === undefined && { 'bcrypt-cost': '4' }),
    ...(typeof flags === 'function' ? flags(name) : flags),
  });
}

/**
 * Starts a cluster and stops it after the test `t`, or without `t` after the file's last test. For a file, await it
 * above the first test: Node's runner may take the file for finished while a later `await` is pending.
 */
export async function withCluster(options: ProcessClusterOptions = {}, t?: TestContext): Promise<ScopedCluster> {
  const cluster = await startTestCluster({ runtimeFlags: shortLivedFlags, ...options, flags: flagsOf(options) });
  const cleanUps = new AsyncDisposableStack();
  const beforeStop = (cleanUp: () => unknown): void => cleanUps.defer(async () => void (await cleanUp()));
  const cleanUpAll = (): Promise<void> => cleanUps.disposeAsync();
  beforeStop(() => cluster.stop());
  if (t === undefined) after(cleanUpAll);
  else t.after(cleanUpAll);

  return Object.assign(cluster, {
    beforeStop,
    connectNats: async () => {
      const nats = await connectNats({ servers: [...cluster.servers] });
      beforeStop(() => nats.close());
      return nats;
    },
    connect: async (own: Partial<ConnectOptions> = {}) => {
      try {
        const client = await connect({ servers: cluster.servers, clusterName: cluster.clusterName, ...own });
        beforeStop(() => client.close());
        return client;
      } catch (error) {
        // A file that fails above its first test runs no hook, and would leave the cluster's files behind.
        await cleanUpAll();
        throw error;
      }
    },
  });
}
