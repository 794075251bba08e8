/** What the hub's messages say about this member: the header, and whether there is a leader. */
import type { Header } from '../../common/api/store-types.js';
import type { EffectOf, Index, Term } from '../../common/raft-types.js';
import { headerOf } from '../shared/responses/header.js';
import type { WatchHubInput } from './input.js';

export class ReportedStatus {
  #term = 0 as Term;
  #hasLeader: boolean;

  constructor(private readonly input: Pick<WatchHubInput, 'ports' | 'cluster' | 'self' | 'header'>) {
    // Clients leave a member that has no leader, but must stay with a replica.
    this.#hasLeader = input.header !== undefined;
  }

  get hasLeader(): boolean {
    return this.#hasLeader;
  }

  update({ term, leader }: EffectOf<'reportStatus'>): void {
    this.#term = term;
    this.#hasLeader = leader !== null;
  }

  header(revision = this.input.ports.kv.applied.revision): Header {
    const { header, cluster, self, ports } = this.input;
    if (header !== undefined) return header(revision);
    return headerOf(cluster, self.member.id, revision, this.#term, ports.kv.applied.index as Index, ports.kv);
  }
}
