/** Looks for other clusters under this node's cluster name before the node serves. */
import { type NameClaim, reasonToYield } from '../../../common/lineage.js';
import type { ClusterId } from '../../../common/raft-types.js';
import { NameInUseError } from '../../../transport/ports/peers.js';
import type { JoinInput } from '../join-input.js';
import type { PeerEvent } from '../../shared/messages/peer-events.js';
import { IDLE_AFTER_TIMEOUTS, yieldError } from '../../members/name-conflicts.js';

type SearchInput = Pick<JoinInput, 'ports' | 'settings' | 'inbox'>;

interface RunningMember {
  readonly member: string;
  /** Null if only a frame to this member was seen. */
  readonly cluster: ClusterId | null;
}

/** Yields once a heartbeat for `timeouts` election timeouts. Meanwhile `receive` gets what the peers send. */
async function* rounds(
  { ports: { clock }, settings, inbox }: SearchInput,
  timeouts: number,
  receive: (event: PeerEvent) => void,
  signal: AbortSignal,
): AsyncGenerator<void> {
  const { tick_ms, heartbeat_ticks, election_ticks } = settings;
  inbox.receive = receive;
  try {
    yield;
    // Counted in ticks, so that a stall of this process does not end the search.
    for (let ticks = 0; ticks < timeouts * election_ticks; ticks += heartbeat_ticks) {
      await new Promise<void>((resolve) => void clock.setTimeout(resolve, heartbeat_ticks * tick_ms));
      signal.throwIfAborted();
      yield;
    }
  } finally {
    inbox.receive = null;
  }
}

/** Any member that runs under this cluster name, whatever its version and key; null after an election timeout. */
export async function findRunningMember(input: SearchInput, signal: AbortSignal): Promise<RunningMember | null> {
  const senders: RunningMember[] = [];
  // A leader's heartbeats arrive even where NATS permissions forbid service discovery.
  const receive = (event: PeerEvent): void => {
    if (event.type !== 'dropped' || event.reason !== 'foreign cluster') return;
    senders.push({ member: event.from ?? 'a member', cluster: null });
  };
  for await (const _ of rounds(input, 1, receive, signal)) {
    const found = (await input.ports.clientApi.findServing()) ?? senders[0];
    if (found !== undefined) return found;
  }
  return null;
}

/** Begins to serve. If another cluster has the name, it gets this one's claim, and time to stop if it must. */
export async function serveUnderName(input: SearchInput, cluster: ClusterId, signal: AbortSignal): Promise<void> {
  const { clientApi, peers, identity, logger } = input.ports;
  // `lone` would make this node yield. There is no need: it does not serve until the other cluster has stopped.
  const claim: NameClaim = { cluster, lineage: identity.lineage, has_leader: false, lone: false };
  const reasonsToStop: Error[] = [];
  const receive = (event: PeerEvent): void => {
    if (event.type !== 'membership' || event.message.type !== 'name.claimed') return;
    const { from, message: other } = event;
    const reason = reasonToYield(claim, other, true);
    if (reason !== null) reasonsToStop.push(yieldError(reason, cluster, other.cluster, from));
  };
  let nameInUse: unknown;
  // Beside a restored cluster, the old one stops only after it has been without a leader for that long.
  const timeouts = 2 + (claim.lineage.restored ? IDLE_AFTER_TIMEOUTS : 0);
  for await (const _ of rounds(input, timeouts, receive, signal)) {
    if (reasonsToStop[0] !== undefined) throw reasonsToStop[0];
    try {
      return await clientApi.serve(cluster);
    } catch (error) {
      if (!(error instanceof NameInUseError)) throw error;
      if (nameInUse === undefined) logger.warn('another cluster has this name: waiting for it to stop');
      nameInUse = error;
    }
    peers.sendMembership({ type: 'name.claimed', ...claim, is_answer: false });
  }
  throw reasonsToStop[0] ?? nameInUse;
}
