/**
 * The actor that publishes each applied event once while this member leads (`--event-feed`). Delivery is best effort: a
 * subscriber sees a lost event as a gap in the sequence numbers, and reads the history.
 */
import { fromCallback } from 'xstate';
import { unreachable } from '../../common/base/invariant.js';
import type { Revision, Term } from '../../common/raft-types.js';
import type { RaftInput } from '../../machines/raft/context.js';
import type { AppliedChanges } from '../../store/ports.js';
import { postIfOpen } from '../shared/messages/dispatch.js';
import type { EventFeedMessage } from '../shared/messages/watch-hub.js';
import type { NodeSettings } from '../shared/ports.js';
import { type FeedPorts, Publisher } from './publisher.js';
import { offerSummary } from '../shared/views/summaries.js';

export interface EventFeedInput {
  readonly ports: FeedPorts;
  readonly settings: NodeSettings;
  readonly raft: Pick<RaftInput, 'flushedIndex' | 'hardState'>;
}

export const eventFeedActor = fromCallback<EventFeedMessage, EventFeedInput>(
  ({ input: { ports, settings, raft }, receive, system }) => {
    let publisher: Publisher | null = null;
    /** The term that this member serves as leader, if the feed is enabled. */
    let term: Term | null = null;
    /** The last applied changes that the feed has received. The store may already be further. */
    let applied: Omit<AppliedChanges, 'events'> = { index: raft.flushedIndex, revision: ports.kv.status.revision };
    const later = (): void => ports.clock.soon(() => postIfOpen(system, 'eventFeed', { type: 'continue' }));
    /** [safety] The feed waits while the log is replayed after a restart, because those events are old. */
    const beginIfDue = (): void => {
      if (term === null || applied.index < raft.hardState.commitIndex) return;
      publisher ??= new Publisher(ports, term, applied.revision as Revision, later);
    };
    if (settings.event_feed) postIfOpen(system, 'apply', { type: 'subscribe', subscriber: 'eventFeed' });
    offerSummary(system, 'eventFeed', () => {
      const waiting = settings.event_feed ? 'standing by' : 'off';
      const published = publisher?.revision;
      return {
        state: published === undefined ? waiting : 'publishing',
        queued: applied.revision - (published ?? applied.revision),
        facts: { 'applied revision': ports.kv.status.revision, 'published revision': published ?? 'none' },
      };
    });
    receive((message) => {
      switch (message.type) {
        case 'startServing':
          if (settings.event_feed) term = message.term;
          return beginIfDue();
        case 'stopServing':
          publisher = null;
          term = null;
          return;
        case 'applied':
          applied = { index: message.changes.index, revision: message.changes.revision };
          publisher?.add(message.changes);
          return beginIfDue();
        case 'continue':
          return publisher?.work();
        case 'tick':
          return publisher?.tick(message.now_ms);
        default:
          return unreachable(message);
      }
    });
  },
);
