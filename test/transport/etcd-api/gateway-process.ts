/** `quorate gateway` as a process, and what it holds. */
import { spawn } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { freePorts } from '../../process/support/ports.js';
import { program } from '../../../cli/up/node-process.js';
import { endChild, hasEnded } from '../../../server/process/process-control.js';
import type { TestCluster } from '../../process/support/cluster.js';

export interface GatewayProcess {
  readonly pid: number;
  readonly port: number;
  readonly url: string;
  /** Its ready line. */
  readonly ready: string;
  /** Its lines on stderr. */
  readonly said: readonly string[];
  readonly hasEnded: boolean;
  /** Open descriptors, and memory in RAM. */
  held(): { readonly descriptors: number; readonly memory_MiB: number };
  /** Resolves to how it ended, once it has. */
  terminate(): Promise<{ readonly code: number | null; readonly signal: NodeJS.Signals | null }>;
  stop(): Promise<void>;
}

/** With these flags, beside where it listens. Rejects, with its stderr, if it exits instead. */
export async function startGateway(
  flags: Readonly<Record<string, string>>,
  command = ['gateway'],
): Promise<GatewayProcess> {
  const [port = 0] = await freePorts(1);
  const url = `http://127.0.0.1:${port}`;
  const given = Object.entries({ 'listen-client-urls': url, 'log-format': 'json', ...flags });
  const words = [...command, ...given.map(([flag, text]) => `--${flag}=${text}`)];
  const child = spawn(process.execPath, [program, ...words], { stdio: ['ignore', 'pipe', 'pipe'] });
  const said: string[] = [];
  createInterface({ input: child.stderr }).on('line', (line) => said.push(line));
  const ended = new Promise<Awaited<ReturnType<GatewayProcess['terminate']>>>((resolve) =>
    child.once('exit', (code, signal) => resolve({ code, signal })),
  );
  const ready = await Promise.race([
    new Promise<string>((resolve) => createInterface({ input: child.stdout }).once('line', resolve)),
    ended.then(({ code }) => Promise.reject(new Error(`quorate ${words[0]} ended with ${code}: ${said.join('\n')}`))),
  ]);
  return {
    pid: child.pid as number,
    port,
    url,
    ready,
    said,
    get hasEnded() {
      return hasEnded(child);
    },
    held: () => {
      const [, kilobytes] = /^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${child.pid}/status`, 'utf8')) ?? [];
      const descriptors = readdirSync(`/proc/${child.pid}/fd`).length;
      return { descriptors, memory_MiB: Number(kilobytes) / 1024 };
    },
    terminate: () => {
      child.kill('SIGTERM');
      return ended;
    },
    stop: () => endChild(child, 15_000),
  };
}

/** The flags by which it finds a cluster. */
export const gatewayBefore = ({ servers, clusterName }: Pick<TestCluster, 'servers' | 'clusterName'>) => ({
  servers: servers.join(','),
  'cluster-name': clusterName,
});
