/**
 * Decides which worker should own each partition. It keeps as many current owners as even shares allow.
 *
 * Every worker computes this by itself, at its own moment. They agree because the result is *stable*: it stays the same
 * while its own releases and claims are carried out, in any order. Workers of different versions must agree too, so
 * the result for a given input must never change.
 */

export interface Candidate {
  readonly id: string;
  /** The partitions that it can run. Workers with equal lists should share the array, which saves time. */
  readonly partitions: readonly string[];
}

/** The id of a worker for each partition. */
export type Assignment = ReadonlyMap<string, string>;

/** Partitions that the same workers list. There is only one group unless the workers disagree. */
interface Group {
  readonly workers: readonly string[];
  readonly partitions: string[];
}

/** `workers` are in the order of joining. Each partition that one of them lists goes to a worker that lists it. */
export function assignPartitions(workers: readonly Candidate[], owners: Assignment): Assignment {
  const assignment = new Map<string, string>();
  const loads = new Map<string, number>();
  for (const group of groupsOf(workers)) {
    const quotas = quotasOf(group, owners, loads);
    const moving: string[] = [];
    for (const partition of group.partitions) {
      const owner = owners.get(partition);
      if (owner !== undefined && countIn(quotas, owner) > 0) {
        assignment.set(partition, owner);
        add(quotas, owner, -1);
      } else {
        moving.push(partition);
      }
    }
    for (const [worker, space] of quotas) {
      for (const partition of moving.splice(0, space)) assignment.set(partition, worker);
    }
  }
  return assignment;
}

const countIn = (counts: ReadonlyMap<string, number>, worker: string): number => counts.get(worker) ?? 0;

function add(counts: Map<string, number>, worker: string, amount: number): void {
  counts.set(worker, countIn(counts, worker) + amount);
}

/** The groups with the fewest workers come first, so that the other groups can even out their load. */
function groupsOf(workers: readonly Candidate[]): readonly Group[] {
  const lists = [...new Set(workers.map(({ partitions }) => partitions))];
  const listsWith = new Map<string, number[]>();
  for (const [at, list] of lists.entries()) {
    for (const partition of list) listsWith.getOrInsert(partition, []).push(at);
  }
  const groups = new Map<string, Group>();
  for (const [partition, found] of listsWith) {
    const name = found.join();
    const isListedBy = ({ partitions }: Candidate): boolean => found.includes(lists.indexOf(partitions));
    const newGroup = () => ({ workers: workers.filter(isListedBy).map(({ id }) => id), partitions: [] });
    groups.getOrInsertComputed(name, newGroup).partitions.push(partition);
  }
  return [...groups.values()].sort((a, b) => a.workers.length - b.workers.length);
}

/**
 * How many of the group's partitions each worker gets, which is also added to `loads`. The lowest loads are raised by
 * one in each round. If the last round cannot raise all, workers that would otherwise lose a partition come first.
 */
function quotasOf({ workers, partitions }: Group, owners: Assignment, loads: Map<string, number>): Map<string, number> {
  const owned = new Map<string, number>();
  for (const partition of partitions) add(owned, owners.get(partition) ?? '', 1);
  const quotas = new Map(workers.map((worker) => [worker, 0]));
  const wouldLose = (worker: string): number => Number(countIn(owned, worker) > countIn(quotas, worker));
  let left = partitions.length;
  while (left > 0) {
    const lowest = Math.min(...workers.map((worker) => countIn(loads, worker)));
    const next = workers.filter((worker) => countIn(loads, worker) === lowest);
    next.sort((a, b) => wouldLose(b) - wouldLose(a));
    for (const worker of next.slice(0, left)) {
      add(quotas, worker, 1);
      add(loads, worker, 1);
      left--;
    }
  }
  return quotas;
}
