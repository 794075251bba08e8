/** Shared by the examples: connects to `npm start`'s cluster, or to the one that the environment names. */
import { readFileSync } from 'node:fs';
import { type Client, connect, type ConnectOptions } from '../client/index.js';

export function connectToCluster(more: ConnectOptions = {}): Promise<Client> {
  const { QUORATE_APP_FILE: file, QUORATE_SERVERS: servers, QUORATE_CLUSTER_NAME: clusterName } = process.env;
  return file ? connectAsApplication(file, more) : connect({ servers: servers?.split(','), clusterName, ...more });
}

/** With a file from `quorate init`. All keys get the application's prefix, such as `/orders/`. */
async function connectAsApplication(file: string, more: ConnectOptions): Promise<Client> {
  const options = JSON.parse(text(readFileSync(file))) as ConnectOptions;
  if (!options.servers || !options.username) throw new Error(`${file} must have "servers" and "username"`);
  const client = await connect({ ...options, ...more });
  const [application] = options.username.split('.');
  // Closing a namespace would leave its connection open.
  const close = (): Promise<void> => client.close();
  return { ...client.namespace(`/${application}/`), close, [Symbol.asyncDispose]: close };
}

/** Aborts at Ctrl-C and SIGTERM. */
export function untilStopped(): AbortSignal {
  const controller = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => controller.abort());
  return controller.signal;
}

export const whenAborted = (signal: AbortSignal): Promise<void> =>
  new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener('abort', () => resolve(), { once: true });
  });

export const text = (bytes: Uint8Array | undefined): string => new TextDecoder().decode(bytes);

export const print = (line: string): void => void process.stdout.write(`${line}\n`);
