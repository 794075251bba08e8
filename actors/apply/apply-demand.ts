/**
 * Knows who needs the applied state. A follower that nobody reads from defers its committed entries, and applies them
 * together just before its next flush. So what is flushed, which the status and the hashes show, is no older for it.
 */
import { AUTH_FORMAT } from '../../common/auth/accounts.js';
import { decodeCommand } from '../../common/formats/codec.js';
import { type Entry, index, type Index } from '../../common/raft-types.js';
import { postIfOpen, type System } from '../dispatch.js';
import type { ApplyJob } from './messages.js';

/** So few that a reader, or a member that becomes leader, hardly waits for them. */
export const DEFERRED_ENTRIES_MAX = 64;
export const DEFERRED_BYTES_MAX = 256 * 1024;

/** More reads usually follow a read, so nothing is deferred for this many ticks. */
const PROMPT_TICKS = 4;

export class ApplyDemand {
  /** Set by the requests actor: whether a write at this member waits for that entry's result. */
  isAwaited: (index: Index) => boolean = () => true;
  /** Set by the requests actor: whether this member follows a leader, and no request waits. */
  isIdleFollower = (): boolean => false;
  /** Set by the watch hub, which is told of applied entries only while it has streams. */
  isWatched = (): boolean => false;
  /** The last entry that was applied since the start. */
  applied = index(0);
  #lastDeferred = index(0);
  #entries = 0;
  #bytes = 0;
  #promptTicks = 0;

  /** After a repair, the actors start again on another state. */
  reset(): void {
    this.applied = index(0);
    this.#lastDeferred = index(0);
    this.#resetCounts();
  }

  /** Returns true if these jobs may wait. If not, the caller applies them now, behind the deferred ones. */
  tryToDefer(jobs: readonly ApplyJob[], isAllowed: boolean): boolean {
    const isUnneeded = isAllowed && this.#promptTicks === 0 && this.isIdleFollower() && !this.isWatched();
    const [job] = jobs;
    if (isUnneeded && jobs.length === 1 && job?.type === 'apply') {
      const isDeferred = this.#tryToAdd(job.entries);
      if (isDeferred) return true;
    }
    this.#resetCounts();
    return false;
  }

  /** Has the deferred entries applied. [safety] A reader of keys must wait for the index that this returns. */
  request(system: System): Index {
    this.#promptTicks = PROMPT_TICKS;
    this.#release(system);
    return index(Math.max(this.applied, this.#lastDeferred));
  }

  beforeTick(system: System, mayFlush: boolean): void {
    if (this.#promptTicks > 0) this.#promptTicks--;
    if (mayFlush) this.#release(system);
  }

  #release(system: System): void {
    if (this.#entries > 0) postIfOpen(system, 'apply', { type: 'add', items: [] });
  }

  #resetCounts(): void {
    this.#entries = 0;
    this.#bytes = 0;
  }

  #tryToAdd(entries: readonly Entry[]): boolean {
    this.#entries += entries.length;
    if (this.#entries > DEFERRED_ENTRIES_MAX) return false;
    for (const entry of entries) {
      // [safety] Members and rights are checked in many places that wait for no index.
      if (entry.kind !== 'command' || mayChangeAuth(entry.data)) return false;
      this.#bytes += entry.data.length;
      if (this.#bytes > DEFERRED_BYTES_MAX) return false;
    }
    this.#lastDeferred = entries.at(-1)?.index ?? this.#lastDeferred;
    return true;
  }
}

/** A command's second byte is its format, so nothing is decoded in a cluster without users. */
const mayChangeAuth = (command: Uint8Array): boolean =>
  (command[1] ?? 0) >= AUTH_FORMAT && decodeCommand(command).operation.type.startsWith('auth.');
