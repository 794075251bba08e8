/**
 * Looks for other clusters under this node's cluster name before the node serves.
 *
 * A *claim* is what a member tells other clusters of the same name about its own. To *yield* is to stop, and leave the
 * name to the other cluster. common/lineage.ts decides from two claims which side yields.
 */
import { sleep } from '../../../common/base/clock.js';
import { type NameClaim, reasonToYield } from '../../../common/lineage.js';
import type { ClusterId } from '../../../common/raft-types.js';
import { NameInUseError } from '../../../transport/ports/peers.js';
import type { JoinInput } from '../join-input.js';
import type { PeerEvent } from '../../shared/messages/peers.js';
import { IDLE_AFTER_TIMEOUTS, yieldError } from '../../members/name-conflicts.js';

type SearchInput = Pick<JoinInput, 'ports' | 'settings' | 'inbox'>;

interface RunningMember {
  readonly member: string;
  /** Null if the member is known only from a dropped peer message, which does not tell its cluster. */
  readonly cluster: ClusterId | null;
}

/**
 * Paces a loop: one pass at once, then one per heartbeat interval for `timeouts` election timeouts. Until the loop
 * ends, `receive` gets what the peers send.
 */
async function* eachHeartbeat(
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
      await sleep(clock, heartbeat_ticks * tick_ms);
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
  for await (const _ of eachHeartbeat(input, 1, receive, signal)) {
    const found = (await input.ports.clientApi.findServing()) ?? senders[0];
    if (found !== undefined) return found;
  }
  return null;
}

/**
 * Opens the client API under the cluster's name. While another cluster serves under it, sends this cluster's claim and
 * retries, so that the other has time to yield. Throws if this node must yield, or the name stays taken.
 */
export async function serveUnderName(input: SearchInput, cluster: ClusterId, signal: AbortSignal): Promise<void> {
  const { clientApi, peers, identity, logger } = input.ports;
  // With `lone: true`, this node would yield to any older cluster. It need not yield, because it serves only once the
  // other cluster has stopped.
  const claim: NameClaim = { cluster, lineage: identity.lineage, has_leader: false, lone: false };
  const reasonsToStop: Error[] = [];
  const receive = (event: PeerEvent): void => {
    if (event.type !== 'membership' || event.message.type !== 'name.claimed') return;
    const { from, message: other } = event;
    // This node does not serve yet.
    const isIdle = true;
    const reason = reasonToYield(claim, other, isIdle);
    if (reason !== null) reasonsToStop.push(yieldError(reason, cluster, other.cluster, from));
  };
  let nameInUse: unknown;
  // A cluster yields to a restored one only after IDLE_AFTER_TIMEOUTS without a leader, so that wait is added.
  const timeouts = 2 + (claim.lineage.restored ? IDLE_AFTER_TIMEOUTS : 0);
  for await (const _ of eachHeartbeat(input, timeouts, receive, signal)) {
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
