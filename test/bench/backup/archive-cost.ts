/** `--only archive`: steady puts at a cluster with `--archive` and at one without, in turns. */
import { join } from 'node:path';
import { freeUrls } from '../../process/support/ports.js';
import { findEtcdApi } from '../etcd-api.js';
import { median } from '../measure.js';
import type { BenchOptions } from '../options.js';
import { processorSeconds } from '../quorate-load/watching.js';
import { startQuorate } from '../quorate.js';
import { type Cluster, perform } from '../system.js';
import { removeDirectory, temporaryDirectory } from '../../support/directories.js';

const RATE = 500;
const TURNS_MIN = 4;

interface Side {
  readonly cluster: Cluster;
  readonly turns: { readonly cpu_us: number; readonly p99_us: number }[];
}

/** Returns the figures as Markdown. */
export async function benchArchive({ plan, rounds }: BenchOptions): Promise<string> {
  const client = await findEtcdApi();
  if (client === undefined) throw new Error("etcd's Go client cannot be built");
  const directory = temporaryDirectory();
  const task = { mode: 'steady', ...plan, operation: 'put', rate: RATE, watched: false, warm_seconds: 0 } as const;
  const sides: Side[] = [];
  try {
    for (const name of ['off', 'on']) {
      const shared = { 'backup-dir': join(directory, name), ...(name === 'on' && { archive: '7d' }) };
      const urls = await freeUrls(3);
      const flags = (node: string) => ({ ...shared, 'listen-client-urls': urls[Number(node.slice(1)) - 1] ?? '' });
      const started = await startQuorate({ nodes: 3, clusterName: 'bench', flags });
      const cluster = { ...started, target: { servers: urls, cluster_name: '' } };
      sides.push({ cluster, turns: [] });
      await perform(client, cluster, task);
    }
    for (let turn = 0; turn < Math.max(TURNS_MIN, rounds); turn++) {
      for (const { cluster, turns } of sides) {
        const before_us = used_us(cluster);
        const { count, errors, p99_us } = await perform(client, cluster, task);
        if (errors > 0) throw new Error(`${errors} puts failed`);
        turns.push({ cpu_us: (used_us(cluster) - before_us) / count, p99_us });
      }
    }
    return tableOf(sides);
  } finally {
    for (const { cluster } of sides) await cluster.stop();
    removeDirectory(directory);
  }
}

const used_us = ({ pids }: Cluster): number => pids.reduce((sum, pid) => sum + 1e6 * processorSeconds(pid), 0);

function tableOf(sides: readonly Side[]): string {
  const ratio = (figure: 'cpu_us' | 'p99_us'): string => {
    const [off = NaN, on = NaN] = sides.map(({ turns }) => median(turns.map((turn) => turn[figure])));
    return (on / off).toFixed(2);
  };
  return [
    `\nThree members take ${RATE} puts a second. They share one backup directory.\n`,
    '| figure | with the archive ÷ without |\n|---|--:|',
    `| CPU time of the cluster | ${ratio('cpu_us')} |`,
    `| p99 | ${ratio('p99_us')} |`,
    '',
  ].join('\n');
}
