/**
 * Decides when a client's watchers need time. A quiet watch needs none. But a client notices the loss of its member
 * only by silence, so without time a `lock()` would never learn of an `unlock()` that followed a fault.
 */
import type { WatchObserver, WatchPhase } from '../../server/cluster-client/watch-adapter.js';
import type { Watcher } from '../../client/watch-types.js';
import type { ClientLink, LinkMessage } from '../../transport/ports/link.js';
import type { Host } from './host.js';
import type { Member } from './member.js';
import type { MemoryCluster } from './memory-cluster.js';

/** Enough for an election and for trying every member. */
const RECOVERY_MS_MAX = 30_000;

/** Where a stream's last message came from, and how many faults both ends had had by then. */
interface Source {
  readonly member: Member;
  readonly changes: number;
}

export class WatchRecovery {
  readonly #watchers = new Map<Pick<Watcher, 'revision'>, WatchPhase>();
  readonly #sources = new Map<object, Source>();
  #attempt = { occasion: '', until_ms: 0 };
  #created = 0;

  constructor(
    private readonly cluster: MemoryCluster,
    private readonly host: Host,
  ) {}

  /** Makes the link report which member serves each of its streams. */
  observeLink(link: ClientLink): void {
    const open = link.stream.bind(link);
    link.stream = (subject, body, headers, handlers) => {
      const stream = open(subject, body, headers, {
        ...handlers,
        message: (message) => {
          this.#noteSource(handlers, message);
          handlers.message(message);
        },
      });
      return {
        close: () => {
          this.#sources.delete(handlers);
          stream.close();
        },
      };
    };
  }

  readonly note: WatchObserver = (watcher, phase) => {
    if (phase === 'new') this.#created++;
    if (phase === 'ended') this.#watchers.delete(watcher);
    else this.#watchers.set(watcher, phase);
  };

  observeWatcher(watcher: Watcher): Watcher {
    this.note(watcher, 'new');
    return watcher
      .on('connected', () => this.note(watcher, 'attached'))
      .on('disconnected', () => this.note(watcher, 'detached'))
      .on('end', () => this.note(watcher, 'ended'));
  }

  needsTime(): boolean {
    const { members, now_ms } = this.cluster;
    if (this.#watchers.size === 0 || !this.host.isReachable || !this.cluster.hasQuorum) return false;
    const revision = Math.max(...members.map(({ highestRevision }) => highestRevision));
    if (!this.#isBehind(revision)) return false;
    const occasion = [revision, this.#created, this.host.changes, ...members.map(({ changes }) => changes)].join();
    if (occasion !== this.#attempt.occasion) this.#attempt = { occasion, until_ms: now_ms + RECOVERY_MS_MAX };
    return now_ms < this.#attempt.until_ms;
  }

  #isBehind(revision: number): boolean {
    const isDisturbed = [...this.#sources.values()].some(
      ({ member, changes }) =>
        changes !== member.changes + this.host.changes ||
        member.faults().length > 0 ||
        member.status().revision < revision,
    );
    return [...this.#watchers].some(
      ([watcher, state]) => state === 'new' || ((isDisturbed || state === 'detached') && watcher.revision < revision),
    );
  }

  #noteSource(stream: object, { reply }: LinkMessage): void {
    const member = this.cluster.members.find(({ name }) => reply?.includes(`.${name}.`));
    if (member !== undefined) this.#sources.set(stream, { member, changes: member.changes + this.host.changes });
  }
}
