/**
 * The actor that publishes each applied event once while this member leads (`--event-feed`). Delivery is best effort: a
 * subscriber sees a lost event as a gap in the sequence numbers, and reads the history.
 */
import type { BriefSummary } from '../../common/api/actor-summaries.js';
import { unreachable } from '../../common/base/invariant.js';
import type { Revision, Term } from '../../common/raft-types.js';
import type { RaftInput } from '../../machines/raft/context.js';
import type { AppliedChanges } from '../../store/ports.js';
import { type Actor, fromClass } from '../shared/actor.js';
import { postIfOpen, type System } from '../shared/messages/dispatch.js';
import type { EventFeedMessage } from '../shared/messages/watch-hub.js';
import type { NodeSettings } from '../shared/ports.js';
import { type FeedPorts, Publisher } from './publisher.js';

export interface EventFeedInput {
  readonly ports: FeedPorts;
  readonly settings: NodeSettings;
  readonly raft: Pick<RaftInput, 'flushedIndex' | 'hardState'>;
}

class EventFeed implements Actor<EventFeedMessage> {
  #publisher: Publisher | null = null;
  /** The term that this member serves as leader, if the feed is enabled. */
  #term: Term | null = null;
  /** The last applied changes that the feed has received. The store may already be further. */
  #applied: Omit<AppliedChanges, 'events'>;

  constructor(
    private readonly input: EventFeedInput,
    private readonly system: System,
  ) {
    this.#applied = { index: input.raft.flushedIndex, revision: input.ports.kv.status.revision };
  }

  start(): void {
    const { event_feed } = this.input.settings;
    if (event_feed) postIfOpen(this.system, 'apply', { type: 'subscribe', subscriber: 'eventFeed' });
  }

  handle(message: EventFeedMessage): void {
    switch (message.type) {
      case 'startServing':
        if (this.input.settings.event_feed) this.#term = message.term;
        return this.#beginIfDue();
      case 'stopServing':
        this.#publisher = null;
        this.#term = null;
        return;
      case 'applied':
        this.#applied = { index: message.changes.index, revision: message.changes.revision };
        this.#publisher?.add(message.changes);
        return this.#beginIfDue();
      case 'continue':
        return this.#publisher?.work();
      case 'tick':
        return this.#publisher?.tick(message.now_ms);
      default:
        return unreachable(message);
    }
  }

  summary(): BriefSummary {
    const waiting = this.input.settings.event_feed ? 'standing by' : 'off';
    const published = this.#publisher?.revision;
    return {
      state: published === undefined ? waiting : 'publishing',
      queued: this.#applied.revision - (published ?? this.#applied.revision),
      facts: { 'applied revision': this.input.ports.kv.status.revision, 'published revision': published ?? 'none' },
    };
  }

  /** [safety] The feed waits while the log is replayed after a restart, because those events are old. */
  #beginIfDue(): void {
    const { ports, raft } = this.input;
    if (this.#term === null || this.#applied.index < raft.hardState.commitIndex) return;
    const later = (): void => ports.clock.soon(() => postIfOpen(this.system, 'eventFeed', { type: 'continue' }));
    this.#publisher ??= new Publisher(ports, this.#term, this.#applied.revision as Revision, later);
  }
}

export const eventFeedActor = fromClass(EventFeed);
