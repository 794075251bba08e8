/** What an operator's tools do all day: run `doctor`, compact, probe the replicas and measure the processes. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { momentText } from '../../../../common/text/moments.js';
import type { Diagnosis } from '../../../../doctor/rules/examination.js';
import { parseArchiveName, parseBackupName } from '../../../../store/archive/names.js';
import { DOCUMENTS, now_ms, type Resource } from '../record.js';
import type { Round } from '../round.js';
import { PATIENCE_MS } from '../../../support/until.js';
import { repeat } from './repeat.js';

const HEALTH_BY_EXIT_CODE = ['healthy', 'warning', 'down'];
const KEPT_REVISIONS = 2_000;
const METRICS = {
  process_resident_memory_bytes: 'resident memory',
  nodejs_heap_size_used_bytes: 'heap',
  process_open_fds: 'file descriptors',
  // A replica reports no such metric. Its size includes free space that is not yet reclaimed, like its directory's.
  etcd_mvcc_db_total_size_in_use_in_bytes: 'store',
} as const;

/** `doctor` runs in the callers' process. So a busy machine cannot hold it up while their writes go on. */
export async function diagnose({ deployment, record }: Round): Promise<void> {
  const began_ms = now_ms();
  const { stdout, stderr, code } = await deployment.ctl('doctor', '-w', 'json');
  if (stdout === '') throw new Error(`doctor gave no diagnosis: ${stderr}`);
  const { health, verdict } = JSON.parse(stdout) as Diagnosis;
  if (health !== HEALTH_BY_EXIT_CODE[code]) throw new Error(`doctor found "${verdict}", with exit code ${code}`);
  record.diagnoses.push({ health, verdict, began_ms, ended_ms: now_ms() });
}

export const runDoctor = (round: Round): Promise<void> => repeat(round, 1_000, () => diagnose(round));

export function compactRegularly(round: Round): Promise<void> {
  return repeat(round, 2_000, async () => {
    const revision = round.ledger.revision - KEPT_REVISIONS;
    if (revision > 1) await round.deployment.operator.kv.compact(revision);
  });
}

/** Sends serializable reads to the JSON API. A replica that is killed takes no connection, which is not recorded. */
export async function readAtReplicas(round: Round): Promise<void> {
  const body = JSON.stringify({ key: btoa(`${DOCUMENTS}0/0`), serializable: true });
  const readAt = async (caller: string, url: string): Promise<void> => {
    const began_ms = now_ms();
    const signal = AbortSignal.timeout(PATIENCE_MS);
    const wasConnected = isConnected(url);
    const note = async (error: string): Promise<void> => {
      const ended_ms = now_ms();
      const isFollowing = (await wasConnected) || (error !== '' && (await isConnected(url)));
      round.record.replicaReads.push({ caller, error, isFollowing, began_ms, ended_ms });
    };
    try {
      const response = await fetch(`${url}/v3/kv/range`, { method: 'POST', body, signal });
      const text = await response.text();
      await note(response.ok ? '' : text);
    } catch {
      if (signal.aborted) await note('no answer');
    }
  };
  const { sites } = round.deployment;
  await Promise.all(sites.map(({ name, replica }) => repeat(round, 150, () => readAt(name, replica.url))));
}

const isConnected = async (url: string): Promise<boolean> => (await fetchText(`${url}/health`, PATIENCE_MS)) !== '';

export function measureResources(round: Round): Promise<void> {
  const { deployment, record } = round;
  const { cluster } = deployment;
  const note = (owner: string, resource: Resource, amount: number): void => {
    // A member that is starting has no metrics of its store yet.
    if (Number.isNaN(amount)) return;
    record.measurements.push({ owner, resource, amount, at_ms: now_ms() });
  };
  const measureProcess = async (name: string, url: string): Promise<void> => {
    const metrics = await fetchText(`${url}/metrics`);
    const valueOf = (metric: string): number => Number(new RegExp(`^${metric} (\\S+)`, 'm').exec(metrics)?.[1]);
    if (metrics === '') return;
    const owner = `${name}, started at ${momentText(1_000 * valueOf('process_start_time_seconds'))}`;
    for (const [metric, resource] of Object.entries(METRICS)) note(owner, resource, valueOf(metric));
    note(owner, 'data directory', bytesIn(cluster.dataDirectory(name)));
    if (!deployment.members.includes(name)) return;
    // The store is small, so files that are never removed show sooner by their number than by their size.
    const files = readdirSync(deployment.backups);
    note(owner, 'backups', files.filter((file) => parseBackupName(file)?.member === name).length);
    note(owner, 'archive files', files.filter((file) => parseArchiveName(file)?.member === name).length);
  };
  return repeat(round, 2_000, async () => {
    note(`history ${deployment.history}`, 'backup directory', bytesIn(deployment.backups));
    await Promise.all([
      ...deployment.members.map((name) => measureProcess(name, deployment.urlOf(name))),
      ...deployment.sites.map(({ name, replica }) => measureProcess(name, replica.url)),
    ]);
  });
}

/** Empty if the process does not answer, or with an error. */
function fetchText(url: string, timeout_ms = 2_000): Promise<string> {
  const signal = AbortSignal.timeout(timeout_ms);
  return fetch(url, { signal })
    .then((response) => (response.ok ? response.text() : ''))
    .catch(() => '');
}

/** Files and folders may vanish meanwhile. */
function bytesIn(path: string): number {
  try {
    const stats = statSync(path);
    if (!stats.isDirectory()) return stats.size;
    return readdirSync(path).reduce((sum, name) => sum + bytesIn(join(path, name)), 0);
  } catch {
    return 0;
  }
}
