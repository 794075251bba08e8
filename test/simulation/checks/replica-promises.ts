/** What a replica promises about its copy, which is all that its users have in an outage. */
import { EMPTY } from '../../../common/base/bytes.js';
import type { Replica } from '../../../replica/core/replica.js';
import type { ReplicaStore } from '../../../store/replica/replica-store.js';
import type { Answered } from '../../../transport/etcd-api/cluster-port.js';
import type { Request } from '../../../transport/ports/client-api.js';
import type { Cluster } from '../engine/cluster.js';
import { must } from './failure.js';

/** A replica stores the time of its last contact only this exactly. */
const AGE_ERROR_MS = 101;

/** It lasts across the replica's restarts, like the promises. */
export class ReplicaPromises {
  /** The revision of the last acknowledged write of a key that the copy holds. */
  #written = 0;
  /** The highest revision in a response since the start. */
  #shown = 0;
  /** The cluster's revision at some times. */
  readonly #past: { readonly at_ms: number; readonly revision: number }[] = [];

  constructor(private readonly cluster: Pick<Cluster, 'world' | 'truth' | 'fail'>) {}

  /** A new copy must have all that the users had seen by its last page. Each range has at least one page. */
  watchCopies(store: ReplicaStore): void {
    const { draft } = store;
    const [clear, write, beginCopy] = [draft.clear.bind(draft), draft.write.bind(draft), store.beginCopy.bind(store)];
    let pages = 0;
    let seen = 0;
    this.#shown = 0;
    draft.clear = () => {
      pages = 0;
      return clear();
    };
    draft.write = async (kvs) => {
      await write(kvs);
      pages++;
      if (pages <= store.ranges.length) seen = this.#shown;
    };
    store.beginCopy = (cluster, revision, ...rest) => {
      try {
        must(revision >= seen, 'a new copy is not older than what its users have seen', { revision, seen });
      } catch (error) {
        this.cluster.fail(error);
      }
      return beginCopy(cluster, revision, ...rest);
    };
  }

  answered(replica: Replica, request: Request, { header }: Answered): void {
    const { world, truth } = this.cluster;
    const { state, revision: copy, age_ms } = replica.status();
    const facts = { request, revision: header.revision, copy, age_ms };
    if (request.op === 'kv.put') this.#shown = Math.max(this.#shown, header.revision);
    if (request.op === 'kv.put' && replica.holds({ key: request.body.key, range_end: EMPTY })) {
      this.#written = Math.max(this.#written, header.revision);
      // Only a new copy is not awaited.
      must(state !== 'following' || copy >= header.revision, 'a replica has a write before it acknowledges it', facts);
    }
    this.#past.push({ at_ms: world.now_ms(), revision: truth.state.revision });
    if (age_ms === null) return;
    // With `--stale-reads`, the age decides whether the copy serves linearizable reads.
    const then = this.#past.findLast(({ at_ms }) => at_ms < world.now_ms() - age_ms - AGE_ERROR_MS);
    const needed = Math.max(this.#written, then?.revision ?? 0);
    must(copy >= needed, "a copy has its users' writes, and all that is older than its age", { ...facts, needed });
  }
}
