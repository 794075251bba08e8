/**
 * Explains "no leader" to a client that no member has ever responded to: its cluster name may be wrong. A wrong name
 * looks the same as a cluster that is down, so the error keeps its code and the start of its text.
 */
import { isError, QuorateError } from '../../../common/api/errors.js';
import { listed } from '../../../common/base/suggestions.js';
import type { ClientLink } from '../../../transport/ports/link.js';
import { discoverMembers } from '../../../transport/wire/member-info.js';
import { warnOnce } from '../../arguments/warnings.js';
import type { ClusterIdentity } from '../cluster-identity.js';
import type { SendQueues } from '../send/send-queue.js';

const RESPONSES_WITHIN_MS = 1_000;
const REPEAT_MS = 2_000;
const NAMES_MAX = 10;

export class ClusterSearch {
  readonly #identity: ClusterIdentity;
  readonly #queues: SendQueues;
  readonly #replica: string | undefined;
  /** The name of the client's cluster. Undefined while the search is disabled. */
  #name: string | undefined;
  /** The clusters that NATS's service discovery has shown. */
  #found: ReadonlySet<string> = new Set();
  /** The last search timed out without finding the cluster. */
  #hasSearched = false;
  #next_ms = 0;

  constructor(identity: ClusterIdentity, queues: SendQueues, replica: string | undefined) {
    this.#identity = identity;
    this.#queues = queues;
    this.#replica = replica;
  }

  enable(clusterName: string): void {
    this.#name = clusterName;
  }

  /** Asks NATS which clusters it has, but only while no member serves the calls. */
  run(link: ClientLink, now_ms: number): void {
    const name = this.#name;
    if (name === undefined || this.#identity.id !== null) return;
    if (this.#next_ms > now_ms) return;
    // Silence usually means a slow member. So it causes a search only at an open server, which cannot deny the subject.
    if (!this.#queues.isAnyUnserved && !(link.isOpenToAll === true && this.#queues.isAnySilent)) return;
    this.#next_ms = now_ms + REPEAT_MS;
    const found = new Set<string>();
    const searching = discoverMembers(link, RESPONSES_WITHIN_MS, ({ cluster }) => {
      if (cluster === undefined) return 'more';
      if (found.size < NAMES_MAX || cluster === name) found.add(cluster);
      // The clusters of the previous search stay valid until this search has ended.
      this.#found = new Set([...this.#found, ...found]);
      return cluster === name ? 'done' : 'more';
    });
    const ended = (error?: { readonly reason?: string }): void => {
      this.#found = found;
      this.#hasSearched = error?.reason === 'timeout';
      // The NATS server logs every request that it forbids.
      if (error?.reason === 'denied') this.#next_ms = Infinity;
    };
    searching.then(() => ended(), ended);
  }

  /** Adds the name of the replica or the cluster to "no leader", unless a member is known to be there. */
  explain(error: QuorateError): QuorateError {
    if (!isError(error, 'NoLeader')) return error;
    if (this.#replica !== undefined) {
      const absent = `no replica named "${this.#replica}" answers`;
      return withDetail(error, `${absent}: start it, or check its name and its NATS permissions`, error);
    }
    const detail = this.#absence();
    return detail === undefined ? error : withDetail(error, detail, error.cause ?? error);
  }

  /** Where another subscriber receives the requests, calls time out instead of failing with "no leader". */
  causeOfTimeout(): Error | undefined {
    const detail = this.#hasSearched ? this.#absence() : undefined;
    return detail === undefined ? undefined : new QuorateError('Unavailable', `quorate: ${detail}`);
  }

  #absence(): string | undefined {
    const name = this.#name;
    if (name === undefined || this.#identity.id !== null || this.#found.has(name)) return undefined;
    const others = [...this.#found].sort().map((other) => JSON.stringify(other));
    const absent = `no member of a cluster named "${name}" has answered`;
    const detail =
      others.length === 0
        ? `${absent}: start its nodes, or check the options clusterName and servers`
        : `${absent}, but NATS has ${listed(others, 'and')}: check the option clusterName`;
    // Watchers and recipes retry for ever, and would never show the error.
    if (others.length > 0) warnOnce(`cluster ${name}`, detail);
    return detail;
  }
}

const withDetail = ({ code, message, maybe_applied }: QuorateError, detail: string, cause: unknown): QuorateError =>
  new QuorateError(code, `${message}; ${detail}`, maybe_applied, { cause });
