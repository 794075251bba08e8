/** Fetches the names of the cluster's voters in the background, and measures how far they are. */
import { LinkError } from '../../../transport/ports/link.js';
import { memberSubject } from '../../../transport/subjects.js';
import { PROBE_BODY, PROBE_HEADERS } from '../../../transport/wire/probe.js';
import { denialIn } from '../retry-policy.js';
import type { ConnectionState } from '../state.js';
import { submit } from '../submit.js';
import { DENIED_MS } from './known.js';

const REQUEST_TIMEOUT_MS = 2_000;
const RETRY_MS = 1_000;
const STALE_AFTER_MS = 30_000;
/** The member that is missing may be the nearest. */
const ABSENT_MS = 10_000;
/** A busy machine delays some probes, so the quickest of these counts. */
const PROBES = 5;
/** A program is busy while it starts, which can hide the distance between zones. So it measures again soon. */
const EARLY_PAUSES_MS = [1_000, 4_000];

/** With a single NATS server, the client has no site. A server's own connections choose their member otherwise. */
export const seeksNearest = ({ link, own, replica, sendsAtOnce }: ConnectionState): boolean =>
  link.isClustered === true && own === undefined && replica === undefined && sendsAtOnce !== true;

/**
 * Refreshes the members periodically, after one fell silent, and at another NATS server. Until they are known, NATS
 * chooses the member. Only users may list the members, so it asks as the `principal` who needs them.
 */
export function refreshMembers(state: ConnectionState, now_ms: number, principal = state.principal): void {
  const { members, link } = state;
  if (state.closed || state.replica !== undefined || members.refresh !== undefined) return;
  if (members.server !== link.server) {
    members.server = link.server;
    members.distances.clear();
    members.stale_from_ms = 0;
  }
  if (members.stale_from_ms > now_ms) return;
  const refreshAfter = (next_ms: number): void => {
    members.refresh = undefined;
    members.stale_from_ms = state.clock.now_ms() + next_ms;
  };
  members.refresh = submit(state, {
    request: { op: 'cluster.list', body: { linearizable: false } },
    write: false,
    isInternal: true,
    destination: { type: 'single', op: 'cluster.list', member: undefined },
    options: { timeoutMs: REQUEST_TIMEOUT_MS, principal },
    succeed: (answer) => {
      members.failures = 0;
      refreshAfter(STALE_AFTER_MS);
      if ('truncated' in answer || answer.result.op !== 'cluster.list') return;
      const voters = answer.result.body.members.filter(({ name, is_learner }) => name !== '' && !is_learner);
      for (const name of members.names)
        if (!voters.some((voter) => voter.name === name)) members.distances.forget(name);
      members.names = voters.map(({ name }) => name);
      members.namesById = new Map(voters.map(({ id, name }) => [id, name]));
      if (!seeksNearest(state) || voters.length === 1) return;
      refreshAfter(EARLY_PAUSES_MS[members.measurements] ?? STALE_AFTER_MS);
      members.measurements++;
      for (const name of members.names) void measure(state, name);
    },
    // No call waits for the names: without them NATS chooses.
    fail: (error) => {
      refreshAfter(denialIn(error) ? DENIED_MS : Math.min(STALE_AFTER_MS, RETRY_MS * 2 ** members.failures));
      members.failures++;
    },
  });
}

/** Probes the subject for the member's reads, so one that this client may not use gets no distance. */
async function measure({ link, clock, cluster, members }: ConnectionState, member: string): Promise<void> {
  const subject = memberSubject(cluster, member, 'batch.read');
  const { distances, server } = members;
  const isNew = !distances.has(member);
  let least_ms = Infinity;
  try {
    for (let count = 1; count <= PROBES; count++) {
      const sent_ms = clock.now_ms();
      await link.request(subject, PROBE_BODY, PROBE_HEADERS, REQUEST_TIMEOUT_MS);
      if (members.server !== server) return;
      least_ms = Math.min(least_ms, clock.now_ms() - sent_ms);
      if (isNew) distances.set(member, least_ms);
    }
    distances.renew(member, least_ms);
  } catch (error) {
    distances.forget(member);
    const isForbidden = error instanceof LinkError && error.reason === 'denied';
    members.stale_from_ms = clock.now_ms() + (isForbidden ? DENIED_MS : ABSENT_MS);
  }
}
