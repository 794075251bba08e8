/** Spares calls the way to a far leader: a nearer member serves linearizable reads, and tells writes the log index. */
import type { Header } from '../../../common/api/store-types.js';
import { routeOf } from '../../../common/operations/registry.js';
import type { Request } from '../../../transport/ports/client-api.js';
import { clusterSubject, memberSubject } from '../../../transport/subjects.js';
import type { Destination } from '../destination.js';
import type { ConnectionState } from '../state.js';
import { seeksNearest } from './discovery.js';
import { fetchHeader } from './fetch-header.js';
import { markSilent, nearestMembers, nextAmong, nextMember } from './known.js';

const TIMEOUT_MS = 250;
/** NATS gives each copy to a random member. With this many, a given one of three gets one 24 times in 25. */
const BLIND_COPIES = 8;

/**
 * The destination for a request that would go to the leader, if a nearer member can serve it.
 * [safety] That member asks the leader for a read index. A read behind an open write stays behind it, at the leader.
 */
export function nearDestination(state: ConnectionState, request: Request): Destination | undefined {
  const { members } = state;
  if (request.op !== 'kv.range' && request.op !== 'kv.txn') return undefined;
  if (state.openWrites > 0 && state.unordered !== true) return undefined;
  if (!members.distances.differ || routeOf(request) !== 'readIndex') return undefined;
  const now_ms = state.clock.now_ms();
  const leader = members.namesById.get(members.leader ?? 0n);
  const nearest = nearestMembers(members, now_ms);
  const member = nextAmong(members, nearest);
  if (member === undefined || !members.distances.has(member) || nearest.includes(leader ?? '')) return undefined;
  return { type: 'near', member };
}

/** Asks a near member for its log index, if one is known. Resolves without a header if it fails, and skips it then. */
export function fetchNearHeader(state: ConnectionState): Promise<Header | undefined> | undefined {
  const { members, clock } = state;
  const member = members.distances.differ ? nextMember(members, clock.now_ms()) : undefined;
  if (member === undefined || !members.distances.has(member)) return undefined;
  const subject = memberSubject(state.cluster, member, 'batch.read');
  const skipIfFailed = (header?: Header): Header | undefined => {
    if (header === undefined) markSilent(members, member, clock.now_ms());
    return header;
  };
  return fetchHeader(state, subject, TIMEOUT_MS).then(skipIfFailed, () => skipIfFailed());
}

/** A new client knows no member yet, so it asks at random. The nearest answers first. */
export function fetchAnyHeaders(state: ConnectionState, found: (header: Header) => void): void {
  if (!seeksNearest(state) || state.clusterId !== null) return;
  const subject = clusterSubject(state.cluster, 'batch.read');
  for (let copy = 0; copy < BLIND_COPIES; copy++) {
    fetchHeader(state, subject, TIMEOUT_MS).then(
      (header) => header && found(header),
      () => undefined,
    );
  }
}
