/** A cluster from `quorate init` on this machine, with three nodes and a NATS server that verifies certificates. */
import { execFile, spawn } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { after } from 'node:test';
import { promisify } from 'node:util';
import { program } from '../../../cli/up/node-process.js';
import { endChild } from '../../../server/process/process-control.js';
import { newAuthority } from '../../access/certificates.js';
import { until } from '../../process/chaos/patience.js';
import { startNatsServer } from '../../process/support/nats-server.js';
import { endWithThisProcess } from '../../process/support/processes.js';
import { makeRealDirectory } from '../../process/support/real-directory.js';
import { shortLivedFlags } from '../../process/support/with-cluster.js';

export const names = ['n1', 'n2', 'n3'];
export const home = makeRealDirectory('quorate-applications-');
export const appFile = join(home, 'prod/apps/orders.json');
const patience = { QUORATECTL_DIAL_TIMEOUT: '20s', QUORATECTL_COMMAND_TIMEOUT: '30s' };
export const env = {
  ...patience,
  PATH: [dirname(program), dirname(process.execPath), process.env['PATH']].join(':'),
  HOME: home,
};

/** Runs a command in the folder that holds `prod`, and resolves with its output. */
export const shell = async (command: string): Promise<string> =>
  (await promisify(execFile)('sh', ['-ec', command], { cwd: home, env })).stdout;

/** Starts `quorate`, and resolves when its output matches. It ends with the test file. */
export async function startQuorate(words: readonly string[], ready: RegExp) {
  const child = spawn(process.execPath, [...shortLivedFlags, program, ...words], { cwd: home, env });
  endWithThisProcess(child);
  const stop = () => endChild(child, 10_000);
  cleanUps.push(stop);
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += String(text)));
  const isReady = (): boolean => ready.test(output);
  await until(`quorate ${words.join(' ')} is ready`, () => isReady() || child.exitCode !== null);
  if (!isReady()) throw new Error(output);
  return { stop, output: () => output };
}

const cleanUps: (() => unknown)[] = [];
after(async () => {
  await Promise.all(cleanUps.map((cleanUp) => cleanUp()));
  rmSync(home, { recursive: true, force: true });
});

function writeCertificates(): void {
  const authority = newAuthority('authority');
  writeFileSync(join(home, 'ca.crt'), authority.certificate);
  for (const name of ['nats', 'admin', 'orders', ...names]) {
    const { certificate, key } = authority.issue(name, ['127.0.0.1', 'localhost']);
    writeFileSync(join(home, `${name}.crt`), certificate);
    writeFileSync(join(home, `${name}.key`), key);
  }
}

/** In place of `install.sh`, it points the node's file at this folder, with relative paths. */
function startNode(name: string) {
  const file = `prod/nodes/${name}/${name}.yaml`;
  const settings = readFileSync(join(home, file), 'utf8')
    .replaceAll('/etc/quorate', dirname(file))
    .replace('/var/lib/quorate', 'data')
    .replace('/var/backups/quorate', `backups/${name}`)
    .replace(/^listen-metrics-urls:.*\n/m, '');
  writeFileSync(join(home, file), `${settings}event-feed: true\nbcrypt-cost: 4\nelection-timeout: 3000\n`);
  return startQuorate(['serve', '--config-file', file], /^ready: /m);
}

/** Steps 1 to 4 of docs/running.md. */
export async function startInitialized() {
  writeCertificates();
  const nats = await startNatsServer();
  cleanUps.push(() => nats.stop());
  await shell(
    `quorate init prod --initial-members ${names.join()} --servers tls://127.0.0.1:${nats.port} --apps orders ` +
      "--cluster-name shop --cacert ca.crt --cert '{name}.crt' --key '{name}.key'",
  );
  const users = readFileSync(join(home, 'prod/quorate-users.conf'), 'utf8');
  const files = `cert_file: "${home}/nats.crt", key_file: "${home}/nats.key", ca_file: "${home}/ca.crt"`;
  await nats.restart({ config: `tls { ${files}, verify: true, timeout: 20 }\naccounts {\n${users}}` });
  return Promise.all(names.map(startNode));
}
