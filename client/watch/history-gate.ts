/**
 * Passes on a stream's messages in order. [safety] A message from another timeline waits until that timeline is known
 * to continue the client's history (connection/timelines.ts), and so do all later messages.
 */
import type { Header } from '../../common/api/store-types.js';
import type { WatchMessage } from '../../common/api/watch-types.js';
import type { ConnectionState } from '../connection/state.js';

export class HistoryGate {
  /** The messages that wait. They are not acknowledged, so the window limits them. */
  #unchecked: { readonly message: WatchMessage; readonly bytes: number }[] = [];
  /** The check after which they are tried again. */
  #awaitedCheck: Promise<void> | null = null;
  #lastHeartbeat: WatchMessage | null = null;

  constructor(
    private readonly connection: Pick<ConnectionState, 'history' | 'replica'>,
    private readonly deliver: (message: WatchMessage, bytes: number) => void,
  ) {}

  get isHolding(): boolean {
    return this.#unchecked.length > 0;
  }

  /** Delivers the message now, or after a check. */
  pass(message: WatchMessage, bytes: number): void {
    if (message.heartbeat !== null) this.#lastHeartbeat = message;
    this.#unchecked.push({ message, bytes });
    this.#deliverChecked();
  }

  /** Drops the messages of an attachment that is gone. */
  clear(): void {
    this.#unchecked = [];
    this.#lastHeartbeat = null;
  }

  #deliverChecked(): void {
    const { history } = this.connection;
    // `clear` replaces the list, so the loop ends with the attachment.
    for (let next = this.#unchecked[0]; next !== undefined; next = this.#unchecked[0]) {
      if (!history.accepts(next.message.header) && !this.#mayPassUnchecked(next.message)) return this.#awaitCheck();
      this.#unchecked.shift();
      this.deliver(next.message, next.bytes);
    }
  }

  /**
   * A replica that is cut off cannot respond to a check, and its watchers must go on. A later check may end them.
   * [safety] The replica may have been reset, and have copied another history. So events pass only if its last
   * heartbeat lists a position that includes what the client has seen.
   */
  #mayPassUnchecked(message: WatchMessage): boolean {
    const { connection } = this;
    const lastHeartbeat = this.#lastHeartbeat;
    if (connection.replica === undefined || lastHeartbeat?.heartbeat?.leader !== false) return false;
    if (message.responses.every(({ events }) => events.length === 0)) return true;
    const { positions = [] } = lastHeartbeat.heartbeat;
    const isOfReplicaTimeline = message.header.timeline === lastHeartbeat.header.timeline;
    const replicaHas = ({ timeline, revision }: Pick<Header, 'timeline' | 'revision'>): boolean =>
      positions.some((each) => each.timeline === timeline && each.revision >= revision);
    return replicaHas(connection.history.furthest) && (isOfReplicaTimeline || replicaHas(message.header));
  }

  /** If the history check fails, the member's next heartbeat starts a new check. */
  #awaitCheck(): void {
    const { check } = this.connection.history;
    if (check === this.#awaitedCheck) return;
    this.#awaitedCheck = check;
    void check?.then(() => this.#deliverChecked());
  }
}
