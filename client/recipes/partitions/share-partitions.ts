/** Shares partitions among live workers. It checks the arguments, and runs a worker in one session after another. */
import { badRequest } from '../../../common/api/errors.js';
import { logFailure, notify } from '../../arguments/callbacks.js';
import { checkClient, checkFunction, describe } from '../../arguments/kinds.js';
import { type OptionKinds, optionsOf } from '../../arguments/options.js';
import type { Client } from '../../types.js';
import { type LastingWork, workAcrossSessions } from '../lasting-sessions.js';
import type { Exclusive } from '../locks/exclusively.js';
import { DEFAULT_TTL_MS, REPEAT_PAUSE_MS } from '../locks/guard.js';
import type { Inspect } from '../session.js';
import { SpaceWaiter } from '../space.js';
import { PartitionWorker, type WorkerJob } from './partition-worker.js';
import { escapeName, type PartitionList, PARTITIONS_MAX } from './roster.js';
import { clockOf, shutdownOf } from '../../hidden.js';
import { whenAborted } from '../../connection/wait.js';

/** What the function of `sharePartitions` is given. Its signal also aborts when the partition is to move. */
export interface OwnedPartition<P extends number | string = number | string> extends Exclusive {
  /** A number from 0, or a name from the list. */
  readonly partition: P;
}

/** Options of `sharePartitions`. */
export interface PartitionOptions<P extends number | string = number | string> {
  /** How long partitions stay with a process that died; default 15,000. Work survives an outage of a third of it. */
  readonly ttlMs?: number | undefined;
  /** Makes this worker leave. Each of its partitions is released when its function has returned. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Gets what a function throws, unless its signal caused that, and an error for a function that still runs a third of
   * the TTL after its signal aborted. Without a partition, it gets the error of a full store, and one for a claim
   * that has lost its lease. The default is `console.error`. If it throws, the worker leaves and the call
   * rejects.
   */
  readonly onError?: ((error: unknown, partition: P | undefined) => unknown) | undefined;
  readonly inspect?: Inspect | undefined;
}

const OPTIONS: OptionKinds<PartitionOptions> = {
  ttlMs: 'number',
  signal: 'signal',
  onError: 'function',
  inspect: 'inspector',
};

/**
 * Shares the partitions from 0 to `partitions - 1` evenly among all processes that call this with the same `name`, and
 * runs `work` for each partition that this process owns. `work` should run until its signal aborts. If it returns or
 * throws earlier, it runs again after a second. The call resolves when `signal` has aborted and all work has returned,
 * and rejects if the client closes first. Its keys begin with `<name>/partition/` or `<name>/partition-worker-`.
 */
export function sharePartitions(
  client: Client,
  name: string,
  partitions: number,
  work: (owned: OwnedPartition<number>) => unknown,
  options?: PartitionOptions<number>,
): Promise<void>;
/** Shares named partitions, such as tenants. */
export function sharePartitions<P extends string>(
  client: Client,
  name: string,
  partitions: readonly P[],
  work: (owned: OwnedPartition<P>) => unknown,
  options?: PartitionOptions<P>,
): Promise<void>;
/** Takes either form, as from a configuration. */
export function sharePartitions(
  client: Client,
  name: string,
  partitions: number | readonly string[],
  work: (owned: OwnedPartition) => unknown,
  options?: PartitionOptions,
): Promise<void>;
export async function sharePartitions<P extends number | string>(
  client: Client,
  name: string,
  partitions: number | readonly string[],
  work: (owned: OwnedPartition<P>) => unknown,
  options: PartitionOptions<P> = {},
): Promise<void> {
  checkClient('sharePartitions', client, name);
  checkUnicode(name);
  const list = checkedList(partitions);
  checkFunction('the callback of sharePartitions', work);
  const logError = (error: unknown, partition: P | undefined): unknown =>
    logFailure(`${partition === undefined ? 'a worker' : `partition ${partition}`} of ${name}`, error);
  const {
    ttlMs = DEFAULT_TTL_MS,
    signal,
    onError = logError,
    inspect,
  } = optionsOf('sharePartitions', options, OPTIONS);
  checkFunction('the option onError of sharePartitions', onError);
  const asGiven = (partition: string) =>
    (typeof list === 'number' ? Number(partition) : decodeURIComponent(partition)) as P;
  const stop = new AbortController();
  let failure: { readonly error: unknown } | undefined;
  let hasSettled = false;
  const fail = (error: unknown): void => {
    failure ??= { error };
    stop.abort(error);
  };
  const failUnlessStopped = (error: unknown): void => {
    if (!stop.signal.aborted) fail(error);
  };
  const report = (error: unknown, partition: P | undefined): void => {
    const what = `the onError of the group ${name}`;
    // The call can reject with only one error. The others are logged.
    const onFailure = (thrown: unknown): void => {
      if (thrown !== error) logError(error, partition);
      fail(thrown);
      if (hasSettled || thrown !== failure?.error) logFailure(what, thrown);
    };
    notify(what, () => onError(error, partition), onFailure);
  };
  const job: WorkerJob = {
    name,
    list,
    work: (partition, exclusive) => work({ ...exclusive, partition: asGiven(partition) }),
    report: (error, partition) => report(error, partition === undefined ? undefined : asGiven(partition)),
    fail: failUnlessStopped,
    stop: stop.signal,
    inspect,
    unfinished: new Map(),
  };
  const shutdown = shutdownOf(client);
  const unhookSignal = signal && whenAborted(signal, () => stop.abort(signal.reason));
  const unhookShutdown = shutdown.onBegin(() => failUnlessStopped(shutdown.signal.reason));
  let isNewcomer = true;
  const workDuring: LastingWork['workDuring'] = (timed, revokeLost) => {
    const worker = new PartitionWorker(job, timed, isNewcomer);
    isNewcomer = false;
    return worker.run(revokeLost);
  };
  await workAcrossSessions(client, {
    ttlMs,
    stop: stop.signal,
    space: new SpaceWaiter(clockOf(client), job.report),
    workDuring,
    pause_ms: REPEAT_PAUSE_MS,
  }).catch(failUnlessStopped);
  await Promise.all([...job.unfinished.values()].map(({ ended }) => ended));
  hasSettled = true;
  unhookSignal?.();
  unhookShutdown();
  if (failure !== undefined) throw failure.error;
}

const reject = (found: string, wanted: string) => badRequest(`client: sharePartitions was given ${found}; ${wanted}`);

/** Half a surrogate pair is stored as another character, so the worker would not recognize its own keys. */
function checkUnicode(name: string): void {
  if (!name.isWellFormed()) throw reject(`the name ${JSON.stringify(name)}`, 'it must be valid Unicode');
}

function checkedList(given: unknown): PartitionList {
  if (typeof given === 'number') {
    if (Number.isInteger(given) && given >= 1 && given <= PARTITIONS_MAX) return given;
    throw reject(`${given} partitions`, `it takes a whole number from 1 to ${PARTITIONS_MAX}`);
  }
  if (!Array.isArray(given))
    throw reject(`${describe(given)} as its partitions`, 'it takes a number or a list of names');
  if (given.length > PARTITIONS_MAX) throw reject(`${given.length} partitions`, `it takes at most ${PARTITIONS_MAX}`);
  const names = new Set<string>();
  for (const name of given as readonly unknown[]) {
    if (typeof name !== 'string') throw reject(`${describe(name)} as a partition's name`, 'it must be a string');
    const found = `the partition ${JSON.stringify(name)}`;
    if (name === '') throw reject(found, 'a name must not be empty');
    checkUnicode(name);
    if (names.has(name)) throw reject(`${found} twice`, 'each name must be listed once');
    names.add(name);
  }
  return [...names].map(escapeName).sort();
}
