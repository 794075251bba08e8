/**
 * Hosts that each have their own network, processes, /etc and /var, but no systemd. `production.test.ts` starts the
 * programs that use them as the first process of a namespace, so all that they start ends with them.
 */
import assert from 'node:assert/strict';
import { execFile, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { findNatsServer } from '../../server/nats-server/program.js';
import { root } from '../access/guide-shell.js';
import { directoryOnDisk } from '../support/directories.js';
import { Program } from '../support/programs.js';
import { hostsFile } from './production-page.js';

assert.equal(process.pid, 1, 'this needs namespaces of its own: production.test.ts starts it');
process.stdin.on('end', () => process.exit(1)).resume();
process.stdin.unref();

export const home = directoryOnDisk();
const programs = [join(home, 'bin'), join(root, 'deploy/bin'), dirname(process.execPath)];
const patience = { QUORATECTL_DIAL_TIMEOUT: '20s', QUORATECTL_COMMAND_TIMEOUT: '30s' };
const env = { PATH: [...programs, process.env.PATH].join(':'), HOME: home, ...patience };

export const shell = async (script: string): Promise<string> =>
  (await promisify(execFile)('sh', ['-ec', script], { cwd: home, env })).stdout;

export async function prepareNetwork(): Promise<void> {
  for (const folder of ['bin', 'node_modules']) mkdirSync(join(home, folder));
  symlinkSync(findNatsServer().path, join(home, 'bin/nats-server'));
  symlinkSync(root, join(home, 'node_modules/quorate'));
  writeFileSync(join(home, 'hosts'), hostsFile);
  await shell(`mount --bind hosts /etc/hosts
    ip link set lo up; ip link add name hub up type bridge; ip address add 10.0.0.254/24 dev hub`);
}

export async function addHost(number: number) {
  const files = join(home, `host-${number}`);
  mkdirSync(files);
  await shell(`cd '${files}'; cp -a /etc .; rm -rf etc/quorate etc/nats; mkdir root run var etc/nats`);
  // Without its own /run, the script would find the systemd of the real machine.
  const mounts = `for each in etc run var; do mount --bind '${files}'/$each /$each; done; echo; exec cat`;
  const holder = spawn('unshare', ['--net', '--mount', '--pid', '--fork', '--mount-proc', 'sh', '-ec', mounts]);
  await once(holder.stdout, 'data');
  const enter = ['-n', '-m', '-t', String(holder.pid), `--pid=/proc/${holder.pid}/ns/pid_for_children`];
  const inside = (script: string) => [...enter, 'sh', '-ec', `cd '${files}/root'; ${script}`];
  const sh = (script: string): string =>
    execFileSync('nsenter', inside(script), { env, encoding: 'utf8', stdio: 'pipe' });
  const start = async (command: string, ready: RegExp): Promise<() => string> => {
    const started = new Program('nsenter', inside(`exec ${command} 2>&1`), { wholeEnv: env });
    await started.printed(ready);
    return () => started.output;
  };
  await shell(`ip link add name host${number} up master hub type veth peer name eth0 netns ${holder.pid}`);
  sh(`ip address add 10.0.0.${number}/24 dev eth0; ip link set eth0 up; ip link set lo up`);
  return {
    number,
    files,
    enter,
    sh,
    start,
    natsFile: join(files, 'etc/nats/nats.conf'),
    end: () => holder.stdin.end(),
  };
}
