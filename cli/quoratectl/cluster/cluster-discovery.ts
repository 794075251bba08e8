/** While no member answers, finds out whether the named cluster exists or its name is mistyped. */
import { fromText } from '../../../common/base/bytes.js';
import { type ClientLink, LinkError } from '../../../transport/ports/link.js';
import { discoverMembers } from '../../../transport/wire/member-info.js';
import { showsAbsence } from '../../../transport/wire/probe.js';
import { clusterSubject } from '../../../transport/subjects.js';
import { every, realClock } from '../../../server/system/clock.js';
import { isAboutRights } from '../../../common/api/errors.js';
import { CommandFailure, exitCodes } from '../command-error.js';

const LOOK_EVERY_MS = 300;
const NO_HEADERS = new Map<string, string>();

/** The search for a cluster that does not answer. */
export interface Absence {
  /** Resolves with a description of the problem, once other clusters respond and this cluster does not. */
  readonly suspected: Promise<string>;
  /** Rejects if that is still so after `timeout_ms`. */
  readonly known: Promise<never>;
  /** The latest description of the problem, or undefined if there is none. */
  readonly suspicion: () => string | undefined;
}

export interface ClusterSearch {
  readonly cluster: string;
  /** The NATS servers, for messages. */
  readonly servers: string;
  /** How long a cluster that is just being started may take until it answers. */
  readonly timeout_ms: number;
  /** Resolves when a member answers on the existing connection. */
  readonly request: (timeout_ms: number) => Promise<unknown>;
  /** Opens a connection for the search; called only if no member answers. */
  readonly dial: () => Promise<ClientLink>;
}

/** Searches until the cluster is found or `stop` is called. It waits for a cluster that is starting or electing. */
export function searchCluster({
  cluster,
  servers,
  timeout_ms,
  request,
  dial,
}: ClusterSearch): Absence & { stop(): Promise<void> } {
  const began_ms = realClock.now_ms();
  const absent = `no cluster ${JSON.stringify(cluster)} answers at ${servers}`;
  let link: Promise<ClientLink> | undefined;
  let isOver = false;
  let suspicion: string | undefined;
  const { promise: suspected, resolve: suspect } = Promise.withResolvers<string>();
  const { promise: known, reject: fail } = Promise.withResolvers<never>();
  known.catch(() => undefined); // a command that has ended does not wait for it
  const stop = async (): Promise<void> => {
    isOver = true;
    await (await link?.catch(() => undefined))?.close();
  };
  const isAnswered = (): Promise<boolean> =>
    request(LOOK_EVERY_MS / 2).then(
      () => true,
      // A permission error can only come from a member, so it counts as a response.
      isAboutRights,
    );
  const findOthers = async (): Promise<readonly string[] | undefined> => {
    if ((await isAnswered()) || isOver) return undefined;
    link ??= dial();
    return othersThan(cluster, await link);
  };
  const look = async (): Promise<void> => {
    const others = await findOthers();
    if (others === undefined) {
      suspicion = undefined;
      return stop();
    }
    suspicion =
      others.length === 0
        ? `${absent}; start its nodes (quorate up starts a local cluster), or check --cluster-name and --servers`
        : `${absent}; clusters found there: ${others.join(', ')}`;
    if (others.length === 0) return;
    suspect(suspicion);
    if (realClock.now_ms() - began_ms < timeout_ms) return;
    isOver = true;
    fail(new CommandFailure(exitCodes.error, suspicion));
  };
  every(LOOK_EVERY_MS, async () => {
    // If the search is not allowed, the command's own error is shown.
    if (!isOver) await look().catch(() => (isOver = true));
  });
  return { suspected, known, suspicion: () => suspicion, stop };
}

/** The clusters that respond while this cluster does not. Undefined if it responds, or if that cannot be known. */
async function othersThan(cluster: string, link: ClientLink): Promise<readonly string[] | undefined> {
  const found = new Set<string>();
  const discovered = await outcomeOf(
    discoverMembers(link, LOOK_EVERY_MS, ({ cluster: name }) => {
      if (name !== undefined) found.add(name);
      return found.has(cluster) ? 'done' : 'more';
    }),
  );
  if (found.has(cluster) || !['timeout', 'noResponders'].includes(discovered)) return undefined;
  const subject = clusterSubject(cluster, 'cluster.list');
  const isAbsent = await link.request(subject, fromText('{}'), NO_HEADERS, LOOK_EVERY_MS).then(
    () => false,
    (error: unknown) => showsAbsence(error, link, cluster),
  );
  return isAbsent ? [...found].sort() : undefined;
}

const outcomeOf = (pending: Promise<unknown>): Promise<string> =>
  pending.then(
    () => 'answered',
    (error: unknown) => (error instanceof LinkError ? error.reason : 'failed'),
  );
