/**
 * Explains "no leader" to a client that no member has ever answered: its cluster name may be wrong. That cannot be told
 * from a cluster that is wholly down, so the error keeps its code and the start of its text.
 */
import { isError, QuorateError } from '../../common/api/errors.js';
import { listed } from '../../common/base/suggestions.js';
import { discoverMembers } from '../../transport/wire/member-info.js';
import { warnOnce } from '../arguments/options.js';
import type { ConnectionState } from './state.js';

const ANSWERS_WITHIN_MS = 1_000;
const REPEAT_MS = 2_000;
const NAMES_MAX = 10;

/** Returns a check to run periodically while calls are open. It asks only while nobody serves them. */
export function clusterSearch(state: ConnectionState): (now_ms: number) => void {
  let next_ms = 0;
  return (now_ms) => {
    const { search } = state;
    if (search === undefined || state.clusterId !== null || next_ms > now_ms) return;
    if (![...state.queues.values()].some(({ unserved }) => unserved)) return;
    next_ms = now_ms + REPEAT_MS;
    const found = new Set<string>();
    const asking = discoverMembers(state.link, ANSWERS_WITHIN_MS, ({ cluster }) => {
      if (cluster === undefined) return 'more';
      if (found.size < NAMES_MAX || cluster === search.name) found.add(cluster);
      search.found = new Set([...search.found, ...found]);
      return cluster === search.name ? 'done' : 'more';
    });
    const ended = (error?: { readonly reason?: string }): void => {
      search.found = found;
      // The NATS server logs every request that it forbids.
      if (error?.reason === 'denied') next_ms = Infinity;
    };
    asking.then(() => ended(), ended);
  };
}

/** Adds the cluster's name to "no leader", unless a member is known to be there. */
export function explainAbsence({ search, clusterId, replica }: ConnectionState, error: QuorateError): QuorateError {
  if (replica !== undefined && isError(error, 'NoLeader')) {
    const detail = `no replica named "${replica}" answers: start it, or check its name and its NATS permissions`;
    return new QuorateError(error.code, `${error.message}; ${detail}`, error.maybe_applied, { cause: error });
  }
  if (search === undefined || clusterId !== null || !isError(error, 'NoLeader')) return error;
  if (search.found.has(search.name)) return error;
  const others = [...search.found].sort().map((name) => JSON.stringify(name));
  const absent = `no member of a cluster named "${search.name}" has answered`;
  const detail =
    others.length === 0
      ? `${absent}: start its nodes, or check the options clusterName and servers`
      : `${absent}, but NATS has ${listed(others, 'and')}: check the option clusterName`;
  // Watchers and recipes retry for ever, and would never show the error.
  if (others.length > 0) warnOnce(`cluster ${search.name}`, detail);
  return new QuorateError(error.code, `${error.message}; ${detail}`, error.maybe_applied, {
    cause: error.cause ?? error,
  });
}
