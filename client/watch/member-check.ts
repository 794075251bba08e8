/**
 * Finds out early that the process of a stream's member has exited. The stream itself only falls silent, so the member
 * is probed, and NATS's "no responders" shows that it is gone.
 *
 * It is probed when a heartbeat is late, and when there is a new leader, because it may have been the old one. To learn
 * of a new leader at once, the stream keeps a request open at another member (`leaderWait`).
 */
import { limits } from '../../common/limits.js';
import { LinkError, type LinkStream } from '../../transport/ports/link.js';
import { memberSubject } from '../../transport/subjects.js';
import { headerNames } from '../../transport/wire/codec.js';
import { PROBE_BODY, PROBE_HEADERS } from '../../transport/wire/probe.js';
import { PROBE_TIMEOUT_MS } from '../connection/checks/late-responses.js';
import { loseMember } from './protocol.js';
import type { StreamState } from './stream-state.js';

/** The pause before another member is asked, after one that is not running. */
const RETRY_MS = 1_000;
const WAIT_HEADERS: ReadonlyMap<string, string> = new Map([...PROBE_HEADERS, [headerNames.nextLeader, 'yes']]);

/** Runs a few times a second while the stream is open. `isLate`: the member's next message is overdue. */
export function checkMember(stream: StreamState, now_ms: number, isLate: boolean): void {
  const { connection, leaderWait } = stream;
  // Only a stream over NATS is probed. A client without the members' names may have no permission for their subjects.
  if (!stream.session?.subject || connection.members.names.length === 0) return;
  if (isLate || connection.log.term > stream.term) void probeMember(stream);
  // The member that was asked may have been the leader of the earlier term.
  if (now_ms >= leaderWait.renew_ms || stream.term > leaderWait.term) awaitNextLeader(stream, now_ms);
}

async function probeMember(stream: StreamState): Promise<void> {
  const { connection, member, link: probed } = stream;
  if (member === undefined) return;
  const subject = memberSubject(connection.cluster, member, 'watch.create');
  try {
    await connection.link.request(subject, PROBE_BODY, PROBE_HEADERS, PROBE_TIMEOUT_MS);
  } catch (error) {
    const isGone = error instanceof LinkError && error.reason === 'noResponders';
    if (isGone && stream.link === probed) loseMember(stream, "the member's connection closed");
  }
}

/** Asks another member to respond when it has a new leader. An older member responds at once instead. */
function awaitNextLeader(stream: StreamState, now_ms: number): void {
  const { connection, leaderWait } = stream;
  const { members } = connection;
  const others = members.names.filter((name) => name !== stream.member && !members.isSilent(name, now_ms));
  if (others.length === 0) return;
  // Clients begin at different members, so that the requests are spread.
  leaderWait.turn ??= members.turn;
  const member = others[leaderWait.turn % others.length] ?? '';
  leaderWait.turn++;
  const subject = memberSubject(connection.cluster, member, 'watch.create');
  leaderWait.request?.close();
  leaderWait.renew_ms = now_ms + limits.leader_wait_ms;
  leaderWait.term = stream.term;
  const request: LinkStream = connection.link.stream(subject, PROBE_BODY, WAIT_HEADERS, {
    message: ({ headers }) => {
      request.close();
      if (!headers.has(headerNames.nextLeader)) return;
      leaderWait.renew_ms = 0;
      void probeMember(stream);
    },
    ended: ({ reason }) => {
      if (reason !== 'denied') leaderWait.renew_ms = connection.clock.now_ms() + RETRY_MS;
    },
  });
  leaderWait.request = request;
}
