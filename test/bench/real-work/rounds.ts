/** Rounds on fresh clusters: etcd, Quorate by etcd's client on each Node.js, and the floor, one at a time. */
import { execFileSync } from 'node:child_process';
import { attempt, log } from '../attempts.js';
import { findEtcdApi } from '../etcd-api.js';
import type { BenchOptions } from '../options.js';
import type { Cluster, System } from '../system.js';
import { startFloor } from './floor.js';

export interface Contender {
  /** With its version, as the head of its column. */
  readonly label: string;
  readonly system: System;
}

/** One figure of one round. */
export interface Sample {
  readonly work: string;
  readonly figure: string;
  readonly value: number;
  /** Calls of this work failed. The figure leaves them out, so it meets no goal. */
  readonly hasFailures?: boolean;
}

export interface Round {
  readonly samples: readonly Sample[];
  /** Undefined where they are not counted. */
  readonly failedCalls?: number;
}

export interface Column {
  readonly label: string;
  readonly isEtcd: boolean;
  /** Those that came to their end. */
  readonly rounds: readonly Round[];
}

export const versionOf = (program: string): string =>
  /\d+\.\d+\.\d+/.exec(execFileSync(program, ['--version'], { encoding: 'utf8' }))?.[0] ?? 'of unknown version';

/** Empty where etcd's Go client cannot be built, or `--systems` leaves out Quorate's etcd API. */
async function findContenders(
  systems: readonly System[],
  nodePrograms: readonly string[],
  withFloor: boolean,
): Promise<Contender[]> {
  const etcdApi = systems.find(({ name }) => name === "Quorate by etcd's client");
  if (etcdApi === undefined) return [];
  const etcd = systems.find(({ name }) => name === 'etcd');
  const found = etcd ? [{ label: `etcd ${versionOf('etcd')}`, system: etcd }] : [];
  for (const program of nodePrograms) {
    const system = await findEtcdApi(program);
    if (system) found.push({ label: `Quorate, Node.js ${versionOf(program)}`, system });
  }
  if (!withFloor) return found;
  const [program = process.execPath] = nodePrograms;
  const floor: System = { ...etcdApi, name: 'floor', operations: ['put'], start: () => startFloor(program) };
  return [...found, { label: floor.name, system: floor }];
}

/** The system that goes first in one round goes last in the next. A round that fails costs only its own figures. */
export async function onFreshClusters(
  name: 'real' | 'kubernetes',
  systems: readonly System[],
  options: BenchOptions,
  work: (contender: Contender, cluster: Cluster) => Promise<Round>,
): Promise<readonly Column[]> {
  const found = await findContenders(systems, options.nodePrograms, name === 'real');
  if (found.length === 0) log(`${name} needs the system etcd-api, and etcd's Go client: left out`);
  const turns = found.map((contender) => ({ contender, rounds: [] as Round[] }));
  for (let round = 0; round < options.rounds; round++) {
    for (const { contender, rounds } of round % 2 === 0 ? turns : [...turns].reverse()) {
      await attempt(`${contender.label}: ${name}, round ${round + 1}`, async () => {
        const cluster = await contender.system.start();
        try {
          await cluster.caughtUp();
          rounds.push(await work(contender, cluster));
        } finally {
          await cluster.stop();
        }
      });
    }
  }
  return turns.map(({ contender: { label, system }, rounds }) => ({ label, isEtcd: system.name === 'etcd', rounds }));
}
