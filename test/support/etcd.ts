/** A member of a real etcd as a process, on the loopback interface. */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { hasEnded } from '../../server/process/process-control.js';
import { freeUrls } from '../process/support/ports.js';
import { endWithThisProcess } from '../process/support/processes.js';
import { directoryOnDisk } from './directories.js';
import { PATIENCE_MS, until } from './until.js';

/** etcd's variables could name another cluster. */
export const toolEnvironment = Object.fromEntries(
  Object.entries(process.env).filter(([name]) => !/^(ETCD|QUORATE_)/.test(name)),
);

export class Etcd {
  readonly directory = directoryOnDisk();
  readonly dataDirectory = join(this.directory, 'data');
  /** The flags that `snapshot restore` takes too. */
  readonly memberFlags: readonly string[];
  #child: ChildProcess | undefined;

  constructor(
    readonly name: string,
    readonly url: string,
    readonly peerUrl: string,
    initialCluster = `${name}=${peerUrl}`,
  ) {
    this.memberFlags = [
      `--name=${name}`,
      `--data-dir=${this.dataDirectory}`,
      `--initial-cluster=${initialCluster}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
    ];
  }

  get pid(): number {
    return this.#child?.pid ?? 0;
  }

  /** Resolves when it serves. The benchmark times this, so it looks often. */
  async start(flags: readonly string[] = [], max_ms = PATIENCE_MS): Promise<void> {
    const { url, peerUrl } = this;
    const urls = [`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`, `--listen-peer-urls=${peerUrl}`];
    // A pipe would stall etcd while this process waits for a synchronous etcdctl.
    const logFile = join(this.directory, 'etcd.log');
    const log = openSync(logFile, 'w');
    const words = [...this.memberFlags, ...urls, ...flags];
    const child = spawn('etcd', words, { env: toolEnvironment, stdio: ['ignore', log, log] });
    closeSync(log);
    this.#child = endWithThisProcess(child);
    const details = () => readFileSync(logFile, 'utf8').slice(-4_000);
    try {
      await until(`etcd serves at ${url}`, () => hasEnded(child) || serves(url), { max_ms, every_ms: 5, details });
    } catch (error) {
      await this.stop();
      throw error;
    }
    if (hasEnded(child)) assert.fail(`etcd ended before it served:\n${details()}`);
  }

  async stop(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    if (this.#child?.kill(signal)) await once(this.#child, 'exit');
  }
}

/** Whether it answers a read from its own state, if only by asking for a login. */
async function serves(url: string): Promise<boolean> {
  const body = JSON.stringify({ key: 'AA==', serializable: true });
  const response = await fetch(`${url}/v3/kv/range`, { method: 'POST', body }).catch(() => undefined);
  return response !== undefined && (response.ok || (await response.text()).includes('user name is empty'));
}

/** A cluster of one member, on free ports. */
export async function startEtcd(...flags: readonly string[]): Promise<Etcd> {
  const [url = '', peerUrl = ''] = await freeUrls(2);
  const etcd = new Etcd('n1', url, peerUrl);
  await etcd.start(flags);
  return etcd;
}
