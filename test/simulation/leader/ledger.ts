/** Users whose changes are all different, so that at the end each response can be held against what was done. */
import type { QuorateError } from '../../../common/api/errors.js';
import { membersOf } from '../../../common/api/members.js';
import { fromText, prefixEnd, toText } from '../../../common/base/bytes.js';
import type { ConfigurationAt } from '../../../common/raft-types.js';
import type { Request } from '../../../transport/ports/client-api.js';
import { deleteRequest, putRequest } from '../../store/kv-steps.js';
import { must } from '../checks/failure.js';
import type { Site } from '../users/site.js';
import { voters } from './drawn-raft.js';
import { LIMITED, type LoneLeader } from './lone-leader.js';

const prefix = fromText(LIMITED.prefix);
export const limitedRange = { key: prefix, range_end: prefixEnd(prefix) };

export const changeOfUrl = (url: string): Request => ({
  op: 'cluster.update',
  body: { id: voters[1].id, name: '', peer_urls: [url] },
});

const urlsOf = ({ configuration }: ConfigurationAt) => membersOf(configuration).flatMap((each) => each.peer_urls ?? []);

export class Ledger {
  #count = 0;
  /** The changes that have failed with an error which says that they have no effect. */
  readonly #refused = new Map<string, QuorateError>();

  constructor(
    private readonly site: Site,
    private readonly leader: LoneLeader,
  ) {}

  /** Puts below a prefix that is often full. */
  async fill(): Promise<void> {
    const { site } = this;
    const { chance } = site;
    const key = LIMITED.prefix + chance.below(0, 2 * LIMITED.keys);
    if (chance.happens(0.3)) return void (await site.ask({ op: 'kv.delete', body: deleteRequest(key) }));
    const tag = `value ${++this.#count}`;
    const answer = await site.ask({ op: 'kv.put', body: putRequest(key, tag) }, chance.pick([20, 200, 1_500]));
    if (!answer.ok && !answer.error.maybe_applied) this.#refused.set(tag, answer.error);
  }

  async changeMember(): Promise<void> {
    const { site } = this;
    const { raft } = this.leader;
    const url = `http://n2:${++this.#count}`;
    const asked_ms = site.crowd.cluster.world.now_ms();
    const answer = await site.ask(changeOfUrl(url), site.chance.pick([120, 300, 1_500]));
    if (!answer.ok && !answer.error.maybe_applied) this.#refused.set(url, answer.error);
    if (!answer.ok) return;
    must(raft.committed.flatMap(urlsOf).includes(url), 'an acknowledged change is committed', { url });
    const { confirmed_ms = 0 } = raft.appended.find((each) => urlsOf(each).includes(url)) ?? {};
    must(confirmed_ms >= asked_ms, 'a change waits for answers to a later heartbeat', { url, asked_ms, confirmed_ms });
  }

  /** A physical compaction is acknowledged only after its sweep. */
  async compact(): Promise<void> {
    const { site } = this;
    await site.rest(600 * site.chance.fraction());
    const revision = site.crowd.cluster.truth.state.revision - site.chance.pick([0, 5]);
    const answer = await site.ask({ op: 'kv.compact', body: { revision: Math.max(1, revision), physical: true } });
    if (!answer.ok) return;
    const isSwept = await Promise.race([this.leader.kv.compacted(revision).then(() => true), site.rest(0)]);
    must(isSwept === true, 'a physical compaction ends with its sweep', { revision });
  }

  judge(): void {
    const { model } = this.site.crowd.cluster.truth;
    const values = model.events([limitedRange], 0, model.now.revision).map(({ kv }) => toText(kv.value) ?? '');
    for (const tag of [...values, ...this.leader.raft.committed.flatMap(urlsOf)]) {
      must(!this.#refused.has(tag), 'what was refused was not done', { tag, error: this.#refused.get(tag)?.message });
    }
  }
}
