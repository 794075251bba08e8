/** NATS servers with routes to each other, as `quorate up` starts them, which can be restarted one by one. */
import { endChild } from '../../server/process/process-control.js';
import { greets, startNatsServers } from '../../cli/up/nats-server.js';
import { freePorts } from '../process/support/ports.js';
import { endWithThisProcess } from '../process/support/processes.js';
import { directoryOnDisk, removeDirectory } from '../support/directories.js';
import { until } from '../support/until.js';

const WAIT_MAX_MS = 20_000;

export interface NatsCluster {
  readonly urls: readonly string[];
  pids(): readonly number[];
  /** Ends a server by SIGTERM and starts it again; resolves when it accepts connections. */
  restart(index: number): Promise<void>;
  stop(): Promise<void>;
}

export async function startNatsCluster(count: number): Promise<NatsCluster> {
  const directory = directoryOnDisk();
  const [port = 0] = await freePorts(count);
  const servers = (await startNatsServers(directory, count, port)).map((server) => ({ ...server }));
  for (const server of servers) endWithThisProcess(server.process);
  return {
    urls: servers.map(({ url }) => url),
    pids: () => servers.map((server) => server.process.pid ?? 0),
    restart: async (index) => {
      const server = servers[index];
      if (server === undefined) throw new Error(`there is no NATS server ${index}, only 0 to ${count - 1}`);
      await endChild(server.process, WAIT_MAX_MS);
      server.process = endWithThisProcess(server.launch());
      await until(`${server.name} is back`, () => greets(port + index));
    },
    stop: async () => {
      await Promise.all(servers.map((server) => endChild(server.process, WAIT_MAX_MS)));
      removeDirectory(directory);
    },
  };
}
