/** Workers of `sharePartitions` in a test cluster, with a record of every run of their functions. */
import { once } from 'node:events';
import type { TestCluster } from 'quorate/testing';
import { type Client, type OwnedPartition, type PartitionOptions, sharePartitions } from '../../../../client/index.js';
import { follow } from '../../client-of.js';

export const TTL_MS = 6_000;

export interface Worker {
  readonly client: Client;
  readonly stop: AbortController;
  /** What `onError` has got. */
  readonly errors: { readonly message: string; readonly partition: unknown }[];
  call?: ReturnType<typeof follow<void>>;
  isKilled?: boolean;
}

export interface Run extends OwnedPartition {
  readonly worker: Worker;
  readonly started_ms: number;
  hasReturned: boolean;
}

export const untilAborted = async ({ signal }: OwnedPartition): Promise<unknown> =>
  signal.aborted || once(signal, 'abort');

function isOverlap(earlier: Run, run: Run): boolean {
  if (earlier.partition !== run.partition || earlier.hasReturned || earlier.worker.isKilled === true) return false;
  return earlier.worker === run.worker || !earlier.signal.aborted;
}

export interface WorkerSetup extends PartitionOptions {
  readonly work?: (run: Run) => unknown;
  readonly client?: Client;
  readonly share?: typeof sharePartitions;
}

export class Fleet {
  readonly runs: Run[] = [];
  /** The partitions that started while an earlier run went on, in the same worker or without being told to stop. */
  readonly overlaps: (number | string)[] = [];

  constructor(private readonly cluster: TestCluster) {}

  async start(partitions: number | readonly string[], setup: WorkerSetup = {}): Promise<Worker> {
    const { work = untilAborted, client = await this.cluster.client(), share = sharePartitions, ...options } = setup;
    const worker: Worker = { client, stop: new AbortController(), errors: [] };
    const record = async (owned: OwnedPartition): Promise<void> => {
      const run = { ...owned, worker, started_ms: this.cluster.now, hasReturned: false };
      if (this.runs.some((earlier) => isOverlap(earlier, run))) this.overlaps.push(run.partition);
      this.runs.push(run);
      try {
        await work(run);
      } finally {
        run.hasReturned = true;
      }
    };
    const onError = (error: unknown, partition: unknown) =>
      worker.errors.push({ message: (error as Error).message, partition });
    const { signal } = worker.stop;
    worker.call = follow(share(client, 'jobs', partitions, record, { ttlMs: TTL_MS, signal, onError, ...options }));
    return worker;
  }

  /** Starts a worker, and lets the moves finish without moving the time. */
  async join(partitions: number | readonly string[], setup?: WorkerSetup): Promise<Worker> {
    const worker = await this.start(partitions, setup);
    await this.cluster.settle();
    return worker;
  }

  kill(worker: Worker): void {
    worker.isKilled = true;
    this.cluster.kill(worker.client);
  }

  /** The functions that run, and have not been told to stop. */
  get active(): readonly Run[] {
    return this.runs.filter((run) => !run.hasReturned && run.worker.isKilled !== true && !run.signal.aborted);
  }

  partitionsOf(worker: Worker): readonly (number | string)[] {
    return this.active.flatMap((run) => (run.worker === worker ? [run.partition] : [])).sort();
  }

  sharesOf(...workers: readonly Worker[]): readonly number[] {
    return workers.map((worker) => this.partitionsOf(worker).length);
  }
}
