/** Users of watch streams as they are on the wire, without the client, which would hide some faults by resuming. */
import { ANONYMOUS } from '../../../common/api/principal.js';
import type { WatchMessage } from '../../../common/api/watch-types.js';
import { fromText, toText } from '../../../common/base/bytes.js';
import { MergedStream, type WatchSource } from '../../../replica/nats-watches.js';
import type { WatchStream } from '../../../transport/ports/client-api.js';
import type { ClientLink } from '../../../transport/ports/link.js';
import { only } from '../../model/replace.js';
import { StreamJudge } from '../checks/api-witness.js';
import type { Site } from './site.js';

/** A plain NATS client, which acknowledges nothing and leaves without a word. The member's witness judges it. */
export async function watchPlainly(site: Site, link: ClientLink): Promise<void> {
  const { ranges, start_revision, prev_kv, filters, initial_state } = site.draws.watch();
  const spelled = ranges.map(({ key, range_end }) => ({ key: toText(key), range_end: toText(range_end) }));
  const create = { ranges: spelled, start_revision, prev_kv, filters, initial_state, watch_id: 1 };
  const ignore = (): void => undefined;
  const body = fromText(JSON.stringify(create));
  const stream = link.stream('simulated.watch.create', body, new Map(), { message: ignore, ended: ignore });
  await site.rest(1_500 * site.chance.fraction());
  stream.close();
}

/** One stream of a replica's NATS client, with watchers that come and go. It acknowledges late. */
export async function watchAtReplica(site: Site, source: WatchSource): Promise<void> {
  const { chance, crowd, place } = site;
  const judge = new StreamJudge(crowd.cluster.truth.model, place.name, () => place.compacted());
  let number = 0;
  const send = (message: WatchMessage): number => {
    site.judge(() => judge.sent(message));
    number = message.number;
    return 200 + 200 * message.responses.flatMap(({ events }) => events).length;
  };
  const stream = only<WatchStream>({
    isOpen: true,
    isCongested: false,
    send,
    close: () => undefined,
  });
  const merged = new MergedStream(source, stream, chance.pick([600, 100_000]));
  for (let watch_id = 1; watch_id < 12 && !crowd.isStopped(); watch_id++) {
    if (chance.happens(0.4)) {
      const create = { ...site.draws.watch(), watch_id };
      judge.asked(create);
      merged.received({ type: 'create', create }, ANONYMOUS);
    }
    await site.rest(6 * crowd.pause_ms * chance.fraction());
    if (chance.happens(0.6)) merged.received({ type: 'acknowledge', number }, ANONYMOUS);
    if (chance.happens(0.5)) merged.received({ type: 'progress' }, ANONYMOUS);
    if (chance.happens(0.2)) merged.received({ type: 'cancel', watch_id: chance.below(1, 12) }, ANONYMOUS);
  }
  merged.gone();
}
