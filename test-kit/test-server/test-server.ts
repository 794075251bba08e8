/** `quorate test-server`: the etcd API on a cluster in memory, whose time and faults a test controls over HTTP. */
import { createServer } from 'node:http';
import { errorText } from '../../server/errors/error-text.js';
import { exitCodes } from '../../server/errors/exit-codes.js';
import { closeServer } from '../../server/listening/listen.js';
import { ConfigError, type Given } from '../../server/config/config.js';
import { onStop } from '../../server/process/process-control.js';
import { startMemoryCluster } from '../testing/memory-cluster.js';
import { defaultSeed, SEED_MAX } from '../testing/seed.js';
import type { Controlled } from './command.js';
import { controlListener } from './control.js';
import { readOptions, type TestServerValues } from './options.js';
import { listen, openPort, type Port } from './port.js';
import { DEFAULT_ENDPOINT, ServedCluster } from './served-cluster.js';

/** Runs until it is stopped, and returns the exit code. */
export async function testServer(given: Given): Promise<number> {
  const values = readOptions(given);
  const seed = values.seed ?? seedFromEnvironment();
  const { promise: stopped, resolve: stop } = Promise.withResolvers<void>();
  onStop('command', () => stop());
  if (values['stop-with-stdin']) process.stdin.on('end', stop).on('error', stop).resume();

  const port = await openPort(values, values.port, '--port');
  const server = { ...resettableCluster(values, seed, port), hosts: values, stop };
  await server.current();
  // No idle timeout: clients do not repeat a POST that crosses the server's closing of the connection.
  const http = createServer({ keepAliveTimeout: 0 }, controlListener(server));
  const control = await listen(http, values, values['control-port'], '--control-port');
  process.stdout.write(`${JSON.stringify({ ready: true, endpoint: port.url, control, seed, pid: process.pid })}\n`);

  await stopped;
  port.close();
  await (await server.current()).close();
  await closeServer(http);
  return exitCodes.stopped;
}

function seedFromEnvironment(): number {
  try {
    return defaultSeed();
  } catch (error) {
    throw new ConfigError(errorText(error));
  }
}

function resettableCluster(values: TestServerValues, first: number, port: Port): Pick<Controlled, 'current' | 'reset'> {
  let current = start(values.members, first, port);
  let lastSeed = first;
  return {
    current: () => current,
    // The same seed would repeat the lease ids, which a client left over from the last test could then renew or revoke.
    reset: ({ members = values.members, seed = (lastSeed + 1) % (SEED_MAX + 1) }) => {
      lastSeed = seed;
      current = current.then(async (old) => {
        const next = await start(members, seed, port);
        await old.close();
        return next;
      });
      return current;
    },
  };
}

async function start(members: number, seed: number, port: Port): Promise<ServedCluster> {
  const onFailure = (error: unknown): void => void process.stderr.write(`quorate test-server: ${errorText(error)}\n`);
  const served = new ServedCluster(await startMemoryCluster({ members, seed, onFailure }), onFailure);
  await served.serve(DEFAULT_ENDPOINT, port);
  return served;
}
