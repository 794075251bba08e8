/**
 * Delays commit notices. An append without entries carries little but the commit index, which the next append carries
 * too, so it is held briefly and dropped if one follows. Members at which a read or a watcher waits get it at once.
 * The answer to a notice only repeats the acknowledgement before it, and is dropped too.
 */
import { limits } from '../../common/limits.js';
import type { Clock } from '../../common/base/clock.js';
import type { EffectOf, MemberId, PeerMessage, ReadId } from '../../common/raft-types.js';
import type { Outgoing } from '../../transport/ports/peers.js';

/**
 * A reserved read id. A member with watchers or waiting serializable reads periodically requests a read index with it,
 * which asks the leader not to delay its commit notices. An older leader answers as usual, and Raft ignores the answer.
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

/** How long duplicate acknowledgements are dropped. Shorter than the leader's timeout for a lost one. */
export const REPEAT_MS = 2 * limits.commit_notice_ms;

/** Returns a check of whether a message is an acknowledgement that has just been sent. */
function repeatedAcks(clock: Clock): (message: PeerMessage) => boolean {
  let last = { term: 0, matchIndex: 0, until_ms: -Infinity };
  return (message) => {
    if (message.type !== 'appendEntriesResponse') return false;
    const { term, matchIndex } = message;
    const now_ms = clock.now_ms();
    if (term === last.term && matchIndex === last.matchIndex && now_ms < last.until_ms) return true;
    last = { term, matchIndex, until_ms: now_ms + REPEAT_MS };
    return false;
  };
}

export interface Notices {
  /** Returns the messages to send now. Raft tolerates lost messages, so it also tolerates delayed ones. */
  takeSendable(envelopes: readonly Outgoing[]): readonly Outgoing[];
  /** Records that the member has watchers. The mark expires after two intervals. */
  markWatching(member: MemberId): void;
  close(): void;
}

export function holdNotices(clock: Clock, send: (envelopes: readonly Outgoing[]) => void): Notices {
  const held = new Map<MemberId, Outgoing>();
  const watching_until_ms = new Map<MemberId, number>();
  const isRepeatedAck = repeatedAcks(clock);
  let timer: unknown = null;

  const take = (to: MemberId): Outgoing[] => {
    const notice = held.get(to);
    held.delete(to);
    return notice === undefined ? [] : [notice];
  };
  const release = (members: readonly MemberId[]): void => {
    const envelopes = members.flatMap(take);
    if (envelopes.length > 0) send(envelopes);
  };
  const isWatching = (member: MemberId): boolean => clock.now_ms() < (watching_until_ms.get(member) ?? -Infinity);
  const hold = (notice: Outgoing): void => {
    held.set(notice.to, notice);
    timer ??= clock.setTimeout(() => {
      timer = null;
      release([...held.keys()]);
    }, limits.commit_notice_ms);
  };

  return {
    takeSendable: (envelopes) => {
      const leaving: Outgoing[] = [];
      for (const envelope of envelopes) {
        const { to, message } = envelope;
        if (isRepeatedAck(message)) continue;
        if (message.type === 'readIndexResponse') leaving.push(...take(to));
        if (message.type === 'appendEntries') held.delete(to);
        if (message.type === 'appendEntries' && message.entries.length === 0 && !isWatching(to)) hold(envelope);
        else leaving.push(envelope);
      }
      // A timer that outlived its notices would send the next ones early.
      if (held.size === 0 && timer !== null) {
        clock.clearTimeout(timer);
        timer = null;
      }
      return leaving;
    },
    markWatching: (member) => {
      watching_until_ms.set(member, clock.now_ms() + 2 * WATCHING_INTERVAL_MS);
      release([member]);
    },
    close: () => clock.clearTimeout(timer),
  };
}
