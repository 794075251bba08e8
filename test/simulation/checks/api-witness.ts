/** Stands between a member and its client API, and judges every response and watch message that leaves. */
import { NO_WATCH_ID, type WatchCreate, type WatchEvent, type WatchMessage } from '../../../common/api/watch-types.js';
import type { Incarnation } from '../../../test-kit/testing/simulated/incarnation.js';
import type { World } from '../../../test-kit/testing/simulated/world.js';
import type { ClientApi, ClientApiHandlers, PendingRequest, Request } from '../../../transport/ports/client-api.js';
import { replace } from '../../model/replace.js';
import type { Truth } from './committed-log.js';
import { must } from './failure.js';
import { judgeResponse } from './responses.js';
import type { StoreModel } from './store-model.js';
import { WatchJudge } from './watch-check.js';

interface Court {
  readonly world: World;
  readonly truth: Truth;
  readonly fail: (error: unknown) => void;
}

export class ApiWitness {
  readonly #open = new Set<PendingRequest>();

  constructor(
    private readonly member: string,
    private readonly court: Court,
    private readonly incarnation: Incarnation,
    private readonly onArrival: (request: Request) => void,
  ) {}

  /** The requests that have no response yet. */
  get unanswered(): readonly Request[] {
    return [...this.#open].map(({ request }) => request);
  }

  watch(api: ClientApi): ClientApi {
    const watched = (handlers: ClientApiHandlers): ClientApiHandlers => ({
      ...handlers,
      received: (requests) => {
        for (const pending of requests) this.#follow(pending);
        handlers.received(requests);
      },
      watching: (...opened) => this.#watching(handlers, ...opened),
    });
    return replace(api, { open: (self, handlers) => api.open(self, watched(handlers)) });
  }

  /** A failed check must not be thrown into the product, which would take it for its own error. */
  #judge(check: () => void): void {
    if (this.incarnation.state === 'over' || this.court.truth.hasSecondHistory) return;
    try {
      check();
    } catch (error) {
      this.court.fail(error);
    }
  }

  #follow(pending: PendingRequest): void {
    const { world, truth } = this.court;
    const { request } = pending;
    const asked = { at: this.member, request, asked_ms: world.now_ms(), committed: truth.state.revision };
    const send = pending.answer.bind(pending);
    this.#open.add(pending);
    this.onArrival(request);
    pending.answer = (answer) => {
      const isFirst = this.#open.delete(pending);
      this.#judge(() => {
        must(isFirst, 'a request is answered once', { ...asked });
        judgeResponse(truth, asked, answer);
      });
      send(answer);
    };
  }

  #watching(handlers: ClientApiHandlers, ...[stream, opening, principal]: Parameters<ClientApiHandlers['watching']>) {
    const judge = new StreamJudge(this.court.truth.model, this.member);
    const watched = replace(stream, {
      send: (message) => {
        this.#judge(() => judge.sent(message));
        return stream.send(message);
      },
      beginResponse: () => {
        const response = stream.beginResponse();
        const added: WatchEvent[] = [];
        return {
          add: (events) => {
            added.push(...events);
            return response.add(events);
          },
          send: (message) => {
            const responses = message.responses.map((each) => ({ ...each, events: added }));
            this.#judge(() => judge.sent({ ...message, responses }));
            return response.send(message);
          },
        };
      },
    });
    judge.asked(opening.create);
    const listener = handlers.watching(watched, opening, principal);
    return replace(listener, {
      received: (request, sender) => {
        if (request.type === 'create') judge.asked(request.create);
        listener.received(request, sender);
      },
    });
  }
}

/** Tells the watchers of one stream apart. Those that leave their id to the member are not judged. */
export class StreamJudge {
  readonly #asked = new Map<number, WatchCreate | 'twice'>();
  readonly #watchers = new Map<number, WatchJudge>();

  constructor(
    private readonly model: StoreModel,
    private readonly at: string,
    private readonly compacted?: () => number,
  ) {}

  asked(create: WatchCreate): void {
    const { watch_id } = create;
    if (watch_id !== 0) this.#asked.set(watch_id, this.#asked.has(watch_id) ? 'twice' : create);
  }

  sent({ header, responses, heartbeat }: WatchMessage): void {
    for (const response of responses) {
      const { watch_ids, created, canceled, compact_revision, revision } = response;
      const isForAll = watch_ids[0] === NO_WATCH_ID && !created && !canceled;
      for (const id of isForAll ? [...this.#watchers.keys()] : watch_ids) {
        const watcher = this.#watchers.get(id);
        if (compact_revision > 0) watcher?.endedAsCompacted(compact_revision);
        if (canceled) this.#watchers.delete(id);
        else if (created) this.#created(id, revision);
        else watcher?.received(response);
      }
    }
    if (heartbeat === null) return;
    for (const [id, watcher] of this.#watchers) if (!heartbeat.behind.includes(id)) watcher.reached(header.revision);
  }

  #created(id: number, revision: number): void {
    const create = this.#asked.get(id);
    if (create === undefined || create === 'twice') return;
    this.#asked.delete(id);
    this.#watchers.set(id, new WatchJudge(this.model, { at: this.at, create }, revision, this.compacted));
  }
}
