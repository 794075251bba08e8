/** A real etcd and the real etcdctl, where they are installed. */
import { spawnSync } from 'node:child_process';
import { Etcd, startEtcd } from '../support/etcd.js';
import type { CommandLine } from './command-lines.js';
import type { Output } from './masks.js';

/** Both programs, and etcdctl of the version whose differences are known. */
export function whatIsMissing(): string | false {
  const etcd = spawnSync('etcd', ['--version'], { encoding: 'utf8' });
  const etcdctl = spawnSync('etcdctl', ['version'], { encoding: 'utf8' });
  if (etcd.error !== undefined || etcdctl.error !== undefined) return 'etcd and etcdctl are not on PATH';
  return etcdctl.stdout.includes('etcdctl version: 3.4.') ? false : 'the differences are known to etcdctl 3.4 only';
}

const answer_max_ms = 60_000;

/**
 * Its ids have 16 digits, so that tables are as wide as ours: one in sixteen begins with a zero, which etcd leaves out.
 */
export async function startComparableEtcd(): Promise<Etcd> {
  for (;;) {
    const started = await startEtcd('--logger=zap');
    const members = runEtcdctl(started.url, { words: ['member', 'list'] }).stdout.toString();
    if (/^[0-9a-f]{16},/.test(members)) return started;
    await started.stop();
  }
}

export function runEtcdctl(address: string, { words, stdin = '' }: CommandLine): Output {
  const environment = { ...process.env, ETCDCTL_ENDPOINTS: address.replace('http://', '') };
  const { stdout, stderr, status } = spawnSync('etcdctl', words, {
    input: stdin,
    env: environment,
    timeout: answer_max_ms,
  });
  return { stdout, stderr: stderr.toString(), code: status };
}
