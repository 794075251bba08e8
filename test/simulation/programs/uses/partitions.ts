/** Programs share partitions. Their lists differ at times, and their functions throw, return early and stop late. */
import type { OwnedPartition } from '../../../../client/index.js';
import { must } from '../../checks/failure.js';
import { allOf, Mistake, type Program } from '../program.js';
import { deleteByForce, type Scene, type Use } from '../scene.js';
import { Holds, stumble } from './holds.js';

const PARTITIONS = ['a', 'a/b', 'b', 'c', 'd'];
/** With more workers than partitions, every worker that leaves changes who is next for each free partition. */
const WORKERS_PER_PROGRAM = 2;

interface Worker {
  readonly program: Program;
  readonly list: readonly string[];
  /** The fencing tokens of the functions that run, by partition. */
  readonly running: Map<string, number>;
}

const prefixOf = (partition: string): string => `group/partition/${encodeURIComponent(partition)}/`;

export function usePartitions(scene: Scene): Use {
  const holds = new Holds(scene, 'group');
  const workers = new Set<Worker>();
  // A second claim counts even if its worker gives it up before running it.
  scene.keys.onChange('group/partition/', ({ key, revision }) => {
    const claims = scene.keys.below(key.slice(0, key.lastIndexOf('/') + 1));
    must(claims.length <= 1, 'one owner', { revision, claims });
  });
  // A claim of a free partition arrives after its worker's key was deleted, and its share has gone to another.
  scene.keys.onChange('group/partition/', ({ after }) => {
    const [helper, victim] = scene.cluster.world.chance.shuffled(scene.programs);
    if (after !== undefined || victim === undefined || helper?.misbehaves(0.5) !== true) return;
    victim.link.lanes.requests.stall(40);
    const workerKeys = scene.keys.below('group/partition-worker-');
    const doomed = workerKeys.filter(({ lease }) => victim.leases.has(lease));
    const deleteAll = () => allOf(doomed.map((stored) => deleteByForce(scene, helper.client, stored)));
    helper.process.reachAfter(5, () => void helper.tolerate('by hand', deleteAll()).catch(scene.cluster.fail));
  });
  const serve = async (program: Program, signal: AbortSignal): Promise<void> => {
    const { client, ttlMs, chance } = program;
    const list = program.misbehaves(0.2) ? chance.shuffled(PARTITIONS).slice(2) : PARTITIONS;
    const worker: Worker = { program, list, running: new Map() };
    const { running } = worker;
    const work = program.judging(async ({ partition, signal, fencingToken, isOwner }: OwnedPartition<string>) => {
      const facts = { program: program.name, partition };
      must(list.includes(partition) && !running.has(partition), 'a worker runs its own partitions, once each', facts);
      running.set(partition, fencingToken);
      const won = { prefix: prefixOf(partition), fencingToken, isOwner, isHeld: () => !signal.aborted };
      await holds.work(
        program,
        { ...won, isWatched: true, margin_ms: ttlMs / 3 },
        400,
        () => !program.misbehaves(0.02),
        signal,
      );
      running.delete(partition);
      stumble(program);
      if (program.misbehaves(0.2)) throw new Mistake('the function fails');
    });
    workers.add(worker);
    const options = { ttlMs, signal, onError: () => undefined };
    const sharing = scene.quorate.sharePartitions(client, 'group', list, work, options);
    await program.lasting(signal, sharing).finally(() => workers.delete(worker));
    must(running.size === 0, 'a worker ends after its functions', { program: program.name });
  };
  const owns = ({ running }: Worker, partition: string): boolean =>
    scene.keys.below(prefixOf(partition)).some(({ create }) => create === running.get(partition));
  return {
    start(program) {
      for (let started = 0; started < WORKERS_PER_PROGRAM; started++)
        program.serve('sharePartitions', (signal) => serve(program, signal));
    },
    owed() {
      const live = [...workers].filter(({ program }) => scene.programs.includes(program));
      const wanted = new Set(live.flatMap(({ list }) => list));
      const idle = [...wanted].filter((partition) => !live.some((worker) => owns(worker, partition)));
      const shares = live.filter(({ list }) => list === PARTITIONS).map(({ running }) => running.size);
      const isUneven = Math.max(...shares) - Math.min(...shares) > 1;
      return idle.length > 0 || isUneven ? { idle, shares } : undefined;
    },
  };
}
