/** What the client APIs on NATS and in memory share: which services run when. */
import type { Term } from '../../common/raft-types.js';
import type { ClientApi, ClientApiHandlers, EventFeed } from '../ports/client-api.js';
import { LinkError } from '../ports/link.js';
import type { Self } from '../ports/peers.js';
import type { RequestHandler } from './request-handler.js';
import { leaderlessService, leaderService, type Plan, readyService } from './services.js';

/** The state that exists after open(). */
export interface OpenedApi {
  readonly self: Self;
  readonly handlers: ClientApiHandlers;
  readonly handler: RequestHandler;
  readonly feed: EventFeed;
}

export abstract class BaseClientApi<Opened extends OpenedApi> {
  protected opened: Opened | null = null;
  #missesLeader = false;

  /** Does nothing if the service runs already. */
  protected abstract add(plan: Plan): void;
  protected abstract remove(plan: Pick<Plan, 'service' | 'term'>): void;

  get feed(): EventFeed {
    return this.whenOpen().feed;
  }

  get counter(): ClientApi['counter'] {
    return this.whenOpen().handler.counter;
  }

  noteLeader(hasLeader: boolean): void {
    const { self, handler } = this.whenOpen();
    handler.leaderWaiters.noteLeader(hasLeader);
    if (!hasLeader) return this.remove({ service: 'quorate-ready', term: null });
    this.missLeader(false);
    this.add(readyService(self));
  }

  missLeader(missed: boolean): void {
    if (missed) this.add(leaderlessService(this.whenOpen().self));
    else if (this.#missesLeader) this.remove({ service: 'quorate-leaderless', term: null });
    this.#missesLeader = missed;
  }

  protected get missesLeader(): boolean {
    return this.#missesLeader;
  }

  requireClusterId(required: boolean): void {
    this.whenOpen().handler.requireClusterId(required);
  }

  lead(term: Term): void {
    this.add(leaderService(this.whenOpen().self, term));
  }

  retire(term: Term): void {
    this.remove({ service: 'quorate-leader', term });
  }

  protected whenOpen(): Opened {
    if (this.opened === null) throw new LinkError('closed', 'the client API is not open');
    return this.opened;
  }
}
