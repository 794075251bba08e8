/** A directory with certificates, in which tests run `quorate init`. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { parse } from 'yaml';
import { connect, type ConnectOptions } from '../../../client/index.js';
import { newAuthority, writeCertificates } from '../../access/certificates.js';
import { openShells } from '../../access/guide-shell.js';

/** A change connects to the folder's servers, so tests name only their own. This one hangs up. */
const deadServer = createServer((socket) => socket.destroy()).unref();
await once(deadServer.listen(0, '127.0.0.1'), 'listening');
export const DEAD_SERVER = `nats://127.0.0.1:${(deadServer.address() as AddressInfo).port}`;

export const MEMBERS = `--initial-members n1,n2,n3 --servers ${DEAD_SERVER}`;
/** With the nodes' own servers, only `setup.sh` connects. Do not run it for these. */
export const OWN = '--initial-cluster n1=https://a:2380,n2=https://b:2380,n3=https://[fd00::3]:2390';
export const HOLDERS = ['n1', 'n2', 'n3', 'admin', 'orders', 'nats'];

export function workplace(t: TestContext) {
  const shells = openShells(t);
  const read = (path: string): string => readFileSync(join(shells.cwd, path), 'utf8');
  const write = (path: string, text: string): void => writeFileSync(join(shells.cwd, path), text);
  write('secrets.env', '');
  writeCertificates(shells.cwd, newAuthority('authority'), HOLDERS, ['127.0.0.1', 'localhost']);
  const flagsOf = (name: string) => parse(read(`prod/nodes/${name}/${name}.yaml`)) as Record<string, string>;
  const optionsOf = (name: string) => JSON.parse(read(`prod/apps/${name}.json`)) as ConnectOptions;
  /** Starts n1 in its folder, and not in /etc and /var. */
  const startNode = () => {
    const installed = read('prod/nodes/n1/n1.yaml').replaceAll('/etc/quorate/', 'prod/nodes/n1/');
    write('n1.yaml', installed.replaceAll(' /var/', ' var/'));
    return shells.start(`quorate serve --config-file n1.yaml --listen-metrics-urls= --bcrypt-cost 4`, /^ready/m);
  };
  return { ...shells, read, write, flagsOf, optionsOf, startNode };
}

export async function assertOnlyItsPrefix(options: ConnectOptions): Promise<void> {
  const client = await connect({ ...options, timeoutMs: 30_000 });
  try {
    await client.kv.put('/orders/1', 'two apples');
    await assert.rejects(client.kv.get('/billing/1'), /permission denied/);
  } finally {
    await client.close();
  }
}
