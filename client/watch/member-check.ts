/**
 * Finds out early that the process of a stream's member has exited. The stream itself only falls silent, so the member
 * is probed, and NATS's "no responders" shows that it is gone.
 *
 * It is probed when a heartbeat is late, and when there is a new leader, because it may have been the old leader. To
 * learn of a new leader at once, the stream keeps a request open at another member.
 */
import { limits } from '../../common/limits.js';
import { LinkError, type LinkStream } from '../../transport/ports/link.js';
import { memberSubject } from '../../transport/subjects.js';
import { headerNames } from '../../transport/wire/codec.js';
import { PROBE_BODY, PROBE_HEADERS } from '../../transport/wire/probe.js';
import { PROBE_TIMEOUT_MS } from '../connection/checks/late-responses.js';
import type { ConnectionState } from '../connection/state.js';
import type { Attachment } from './attachment.js';

/** The pause before the next member is asked, if the last was not running. */
const RETRY_MS = 1_000;
const WAIT_HEADERS: ReadonlyMap<string, string> = new Map([...PROBE_HEADERS, [headerNames.nextLeader, 'yes']]);

export class MemberCheck {
  /** The request that another member responds to when it has a new leader. */
  #request: LinkStream | undefined;
  /** The stream's term when that request was sent. */
  #term = 0;
  /** When to send the next one. */
  #renew_ms = 0;
  /** The round-robin counter that chooses the other member. */
  #turn: number | undefined;

  constructor(
    private readonly connection: Pick<ConnectionState, 'members' | 'log' | 'link' | 'cluster' | 'clock'>,
    private readonly attachment: Pick<Attachment, 'current' | 'member' | 'term' | 'isOpenOverNats'>,
    private readonly onGone: () => void,
  ) {}

  /** Runs a few times a second while the stream is open. `isLate`: the member's next message is overdue. */
  run(now_ms: number, isLate: boolean): void {
    const { connection, attachment } = this;
    // Only a stream over NATS is probed. A client without the members' names may not be allowed their subjects.
    if (!attachment.isOpenOverNats || connection.members.names.length === 0) return;
    if (isLate || connection.log.term > attachment.term) void this.#probeMember();
    // The member that was asked may have been the leader of the earlier term.
    if (now_ms >= this.#renew_ms || attachment.term > this.#term) this.#awaitNextLeader(now_ms);
  }

  stop(): void {
    this.#request?.close();
    this.#renew_ms = 0;
  }

  async #probeMember(): Promise<void> {
    const { connection, attachment } = this;
    const { member, current: probed } = attachment;
    if (member === undefined) return;
    const subject = memberSubject(connection.cluster, member, 'watch.create');
    try {
      await connection.link.request(subject, PROBE_BODY, PROBE_HEADERS, PROBE_TIMEOUT_MS);
    } catch (error) {
      const isGone = error instanceof LinkError && error.reason === 'noResponders';
      if (isGone && attachment.current === probed) this.onGone();
    }
  }

  /** Asks another member to respond when it has a new leader. If too many wait there, it responds at once. */
  #awaitNextLeader(now_ms: number): void {
    const { connection, attachment } = this;
    const { members } = connection;
    const others = members.names.filter((name) => name !== attachment.member && !members.isSilent(name, now_ms));
    if (others.length === 0) return;
    // Clients begin at different members, so that the requests are spread.
    this.#turn ??= members.turn;
    const member = others[this.#turn % others.length] ?? '';
    this.#turn++;
    const subject = memberSubject(connection.cluster, member, 'watch.create');
    this.#request?.close();
    this.#renew_ms = now_ms + limits.leader_wait_ms;
    this.#term = attachment.term;
    const request: LinkStream = connection.link.stream(subject, PROBE_BODY, WAIT_HEADERS, {
      message: ({ headers }) => {
        request.close();
        if (!headers.has(headerNames.nextLeader)) return;
        this.#renew_ms = 0;
        void this.#probeMember();
      },
      ended: ({ reason }) => {
        if (reason !== 'denied') this.#renew_ms = connection.clock.now_ms() + RETRY_MS;
      },
    });
    this.#request = request;
  }
}
