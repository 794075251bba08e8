/**
 * Delays commit notices, which are appends without entries. The next append carries the commit index too, so a notice
 * is held briefly, and dropped if an append follows. A member at which a read or a watcher waits gets its notice at
 * once. The response to a notice only repeats the previous acknowledgement, and is dropped too.
 */
import { limits } from '../../common/limits.js';
import type { Clock } from '../../common/base/clock.js';
import type { EffectOf, MemberId, PeerMessage, ReadId } from '../../common/raft-types.js';
import type { Outgoing } from '../../transport/ports/peers.js';

/**
 * A reserved read id. A member with watchers or waiting serializable reads periodically requests a read index with it,
 * which asks the leader not to delay its commit notices.
 */
const WATCHING = 0 as ReadId;
export const WATCHING_INTERVAL_MS = 1_000;

export const reportsWatching = (message: PeerMessage): boolean =>
  message.type === 'readIndex' && message.id === WATCHING;

/** Tells the leader that watchers or reads are waiting here: once per interval, and again after a leader change. */
export class WaitingReports {
  #report: Outgoing | null = null;
  #sent_ms = -Infinity;

  constructor(
    private readonly self: MemberId,
    private readonly clock: Clock,
  ) {}

  statusChanged({ leader, term }: EffectOf<'reportStatus'>): void {
    const message = { type: 'readIndex', from: this.self, term, id: WATCHING } as const;
    this.#report = leader === null || leader === this.self ? null : { to: leader, message };
    this.#sent_ms = -Infinity;
  }

  /** The report, if one is due. */
  take(): readonly Outgoing[] {
    const now_ms = this.clock.now_ms();
    if (this.#report === null || now_ms - this.#sent_ms < WATCHING_INTERVAL_MS) return [];
    this.#sent_ms = now_ms;
    return [this.#report];
  }
}

/** How long duplicate acknowledgements are dropped. Shorter than the leader's timeout for a lost acknowledgement. */
export const REPEAT_MS = 2 * limits.commit_notice_ms;

export class CommitNotices {
  /** The notice that is held for each member. */
  readonly #held = new Map<MemberId, Outgoing>();
  /** Until when each member gets its notices at once. */
  readonly #watching_until_ms = new Map<MemberId, number>();
  #lastAck = { term: 0, matchIndex: 0, until_ms: -Infinity };
  #timer: unknown = null;

  constructor(
    private readonly clock: Clock,
    private readonly send: (envelopes: readonly Outgoing[]) => void,
  ) {}

  /** Returns the messages to send now. Raft tolerates lost messages, so it also tolerates delayed messages. */
  takeSendable(envelopes: readonly Outgoing[]): readonly Outgoing[] {
    const sendable: Outgoing[] = [];
    for (const envelope of envelopes) {
      const { to, message } = envelope;
      if (this.#isRepeatedAck(message)) continue;
      // The follower can serve the read only once it knows the commit index.
      if (message.type === 'readIndexResponse') sendable.push(...this.#take(to));
      // A later append has the commit index too.
      if (message.type === 'appendEntries') this.#held.delete(to);
      const isNotice = message.type === 'appendEntries' && message.entries.length === 0;
      if (isNotice && !this.#isWatching(to)) this.#hold(envelope);
      else sendable.push(envelope);
    }
    // Stop the timer when no notice is held. It would otherwise send the next notices early.
    if (this.#held.size === 0 && this.#timer !== null) {
      this.clock.clearTimeout(this.#timer);
      this.#timer = null;
    }
    return sendable;
  }

  /** Records that the member has watchers. The mark expires after two intervals. */
  markWatching(member: MemberId): void {
    this.#watching_until_ms.set(member, this.clock.now_ms() + 2 * WATCHING_INTERVAL_MS);
    this.#release([member]);
  }

  close(): void {
    this.clock.clearTimeout(this.#timer);
  }

  #isWatching(member: MemberId): boolean {
    const until_ms = this.#watching_until_ms.get(member);
    return until_ms !== undefined && this.clock.now_ms() < until_ms;
  }

  /** Whether this acknowledgement has just been sent. Otherwise it is remembered. */
  #isRepeatedAck(message: PeerMessage): boolean {
    if (message.type !== 'appendEntriesResponse') return false;
    const { term, matchIndex } = message;
    const last = this.#lastAck;
    const now_ms = this.clock.now_ms();
    if (term === last.term && matchIndex === last.matchIndex && now_ms < last.until_ms) return true;
    this.#lastAck = { term, matchIndex, until_ms: now_ms + REPEAT_MS };
    return false;
  }

  #hold(notice: Outgoing): void {
    this.#held.set(notice.to, notice);
    this.#timer ??= this.clock.setTimeout(() => {
      this.#timer = null;
      this.#release([...this.#held.keys()]);
    }, limits.commit_notice_ms);
  }

  #release(members: readonly MemberId[]): void {
    const notices = members.flatMap((member) => this.#take(member));
    if (notices.length > 0) this.send(notices);
  }

  #take(member: MemberId): Outgoing[] {
    const notice = this.#held.get(member);
    this.#held.delete(member);
    return notice === undefined ? [] : [notice];
  }
}
