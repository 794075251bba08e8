/** A watch stream straight at the hub, whose client acknowledges late, and whose link may lose a message. */
import { ANONYMOUS } from '../../../common/api/principal.js';
import { eventsBytes } from '../../../common/api/sizes.js';
import type { WatchEvent, WatchMessage } from '../../../common/api/watch-types.js';
import type { ClientApiHandlers, LongResponse, WatchStream } from '../../../transport/ports/client-api.js';
import { StreamJudge } from '../checks/api-witness.js';
import { must } from '../checks/failure.js';
import type { Site } from '../users/site.js';

class Wire implements WatchStream {
  isOpen = true;
  readonly isCongested = false;
  /** Of the last message that has arrived. */
  number = 0;
  /** The last heartbeat has named no watcher that is behind. */
  hasCaughtUp = false;

  constructor(
    private readonly site: Site,
    private readonly judge: StreamJudge,
  ) {}

  send(message: WatchMessage, lossRate = 0.005): number {
    const { site } = this;
    if (!this.isOpen || site.chance.happens(lossRate)) return 0;
    site.judge(() => this.judge.sent(message));
    this.number = message.number;
    if (message.heartbeat !== null) this.hasCaughtUp = message.heartbeat.behind.length === 0;
    return 100 + eventsBytes(message.responses.flatMap(({ events }) => events));
  }

  beginResponse(): LongResponse {
    const events: WatchEvent[] = [];
    return {
      add: (more) => 100 * events.push(...more),
      send: async (message) => {
        await this.site.rest(this.site.chance.pick([0, 30]));
        return this.send({ ...message, responses: message.responses.map((each) => ({ ...each, events })) }, 0.05);
      },
    };
  }

  refuse(): void {
    this.close();
  }

  close(): void {
    this.isOpen = false;
  }
}

export async function watchOnWire(site: Site, handlers: ClientApiHandlers): Promise<void> {
  const { chance, crowd } = site;
  const judge = new StreamJudge(crowd.cluster.truth.model, site.place.name);
  const wire = new Wire(site, judge);
  const draw = (watch_id: number) => {
    const create = { ...site.draws.watch(), watch_id };
    judge.asked(create);
    crowd.counts.watchers++;
    return create;
  };
  const listener = handlers.watching(wire, { create: draw(1), window_bytes: chance.pick([600, 100_000]) }, ANONYMOUS);
  const acknowledge = () => listener.received({ type: 'acknowledge', number: wire.number }, ANONYMOUS);
  for (let watch_id = 2; watch_id < 20 && wire.isOpen && !crowd.isStopped(); watch_id++) {
    await site.rest();
    if (chance.happens(0.4)) listener.received({ type: 'create', create: draw(watch_id) }, ANONYMOUS);
    if (chance.happens(0.3)) listener.received({ type: 'cancel', watch_id: chance.below(1, watch_id) }, ANONYMOUS);
    if (chance.happens(0.3)) listener.received({ type: 'progress' }, ANONYMOUS);
    if (chance.happens(0.6)) acknowledge();
  }
  wire.hasCaughtUp = !crowd.isStopped();
  for (let turns = 0; wire.isOpen && !wire.hasCaughtUp; turns++) {
    must(turns < 2_000, 'a watcher catches up once its client reads');
    acknowledge();
    await site.rest(10);
  }
  listener.gone();
}
