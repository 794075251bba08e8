/**
 * The actor that publishes each applied event once while this member leads (`--event-feed`). Delivery is best effort: a
 * subscriber sees a lost event as a gap in the sequence numbers, and reads the history.
 */
import { fromCallback } from 'xstate';
import { newNumbers, numberEvent, type Numbers, tokensOf } from '../../machines/event-feed.js';
import { unreachable } from '../../common/base/invariant.js';
import { limits } from '../../common/limits.js';
import type { Revision, Term } from '../../common/raft-types.js';
import type { RaftInput } from '../../machines/raft/context.js';
import type { AppliedChanges } from '../../store/ports.js';
import type { FeedEvent } from '../../transport/ports/client-api.js';
import { postIfOpen } from '../shared/messages/dispatch.js';
import type { EventFeedMessage } from '../shared/messages/watch-hub.js';
import type { NodePorts, NodeSettings } from '../shared/ports.js';
import { Backlog, type Job } from '../shared/backlog.js';
import { type Accounts, EVENTS_ROLE } from '../../common/auth/accounts.js';
import { single } from '../../common/auth/key-rules.js';
import { mayRoleRead } from '../../common/auth/rights.js';

type FeedPorts = Pick<NodePorts, 'clientApi' | 'kv' | 'clock'>;

export interface EventFeedInput {
  readonly ports: FeedPorts;
  readonly settings: NodeSettings;
  readonly raft: Pick<RaftInput, 'flushedIndex' | 'hardState'>;
}

/** The feed's state during one term. */
interface FeedState {
  readonly ports: FeedPorts;
  readonly term: Term;
  readonly numbers: Numbers;
  readonly backlog: Backlog;
  revision: Revision;
  unsent_revision: Revision;
  /** The client API's count of interruptions that `unsent_revision` already covers. */
  interruptions: number;
  beat_ms: number;
}

export const eventFeedActor = fromCallback<EventFeedMessage, EventFeedInput>(
  ({ input: { ports, settings, raft }, receive, system }) => {
    let state: FeedState | null = null;
    let term: Term | null = null;
    /** The last applied changes that the feed has received. The store may already be further. */
    let applied: Omit<AppliedChanges, 'events'> = { index: raft.flushedIndex, revision: ports.kv.status.revision };
    const later = (): void => ports.clock.soon(() => postIfOpen(system, 'eventFeed', { type: 'continue' }));
    /** [safety] The feed waits while the log is replayed after a restart, because those events are old. */
    const beginIfDue = (): void => {
      if (term === null || applied.index < raft.hardState.commitIndex) return;
      state ??= begin(ports, term, applied.revision as Revision, new Backlog(later));
    };
    receive((message) => {
      switch (message.type) {
        case 'startServing':
          if (settings.event_feed) term = message.term;
          return beginIfDue();
        case 'stopServing':
          state = null;
          term = null;
          return;
        case 'applied':
          applied = { index: message.changes.index, revision: message.changes.revision };
          state?.backlog.add(publishAll(state, message.changes), message.changes.events);
          return beginIfDue();
        case 'continue':
          return state?.backlog.work();
        case 'tick':
          if (state !== null && message.now_ms - state.beat_ms >= limits.event_feed_beat_ms)
            sendHeartbeat(state, message.now_ms);
          return;
        default:
          return unreachable(message);
      }
    });
  },
);

/** The previous leader may not have published everything, so all earlier revisions count as unsent. */
function begin(ports: FeedPorts, term: Term, revision: Revision, backlog: Backlog): FeedState {
  const { interruptions } = ports.clientApi.feed;
  const numbers = newNumbers();
  const state = { ports, term, numbers, backlog, revision, unsent_revision: revision, interruptions, beat_ms: 0 };
  sendHeartbeat(state, ports.clock.now_ms());
  return state;
}

/** Publishing an event costs about twice as much as handing it to watchers. */
const EVENT_COST = 2;

function* publishAll(state: FeedState, changes: AppliedChanges): Job {
  const { ports, term, numbers } = state;
  for (const { revision, events } of changes.events) {
    for (const [sub, event] of events.entries()) {
      yield EVENT_COST;
      // Such an event gets no number, so it leaves no gap.
      if (!isPublic(ports.kv.auth, event.kv.key)) continue;
      const tokens = tokensOf(event.kv.key);
      // [safety] An event is numbered even if it is not sent, so that subscribers see the gap.
      const sent = publish(ports, { term, revision, sub, tokens, numbers: numberEvent(numbers, tokens), event });
      if (!sent) state.unsent_revision = revision;
    }
  }
  state.revision = changes.revision as Revision;
}

/** [safety] Any subscriber receives the feed, so while auth is enabled it has only what one role may read. */
const isPublic = ({ enabled, roles }: Accounts, key: Uint8Array): boolean =>
  !enabled || mayRoleRead(roles.get(EVENTS_ROLE), single(key));

/** An event that cannot be encoded is lost like any other. */
function publish({ clientApi }: FeedPorts, event: FeedEvent): boolean {
  try {
    return clientApi.feed.send(event);
  } catch {
    return false;
  }
}

function sendHeartbeat(state: FeedState, now_ms: number): void {
  const { feed } = state.ports.clientApi;
  // Any event published just before the connection broke may be lost.
  if (feed.interruptions !== state.interruptions)
    state.unsent_revision = Math.max(state.unsent_revision, state.revision) as Revision;
  // That includes the events of a write that is half published, so the count is kept until it is done.
  if (state.backlog.isEmpty) state.interruptions = feed.interruptions;
  state.beat_ms = now_ms;
  feed.beat({ term: state.term, revision: state.revision, unsent_revision: state.unsent_revision });
}
