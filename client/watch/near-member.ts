/**
 * Moves a watch stream to a nearer member. The stream may be at a far member because it opened before the round trips
 * were measured (connection/members/), or while the near member was down.
 *
 * The stream also leaves a member that lags. That member would close the stream itself only if it made no progress at
 * all.
 *
 * To move, the stream drops its attachment, and chooses a member as usual. Its watchers notice only a move that fails.
 */
import type { Header } from '../../common/api/store-types.js';
import { tokenToSend } from '../connection/login.js';
import type { ConnectionState } from '../connection/state.js';
import type { StreamWatchers } from './stream-watchers.js';
import type { Subscription } from './subscription.js';

/** The least time between two moves. It doubles with each move, so that no stream keeps going back and forth. */
const PAUSE_FIRST_MS = 5_000;
const PAUSE_MAX_MS = 600_000;
/** After this long without a move, the pause starts over. */
const PAUSE_RESET_MS = 2 * PAUSE_MAX_MS;

export class NearMember {
  #mayMove = true;
  #isMoving = false;
  /** The client's NATS server when the stream was opened. */
  #server: string | undefined;
  /** How often, and when last, the stream has moved. */
  #moves = 0;
  #moved_ms = -Infinity;

  constructor(
    private readonly connection: Pick<
      ConnectionState,
      'members' | 'discovery' | 'log' | 'clock' | 'login' | 'link' | 'localMember'
    >,
    private readonly watchers: Pick<StreamWatchers, 'all' | 'accepted'>,
  ) {}

  /** The stream has left for a nearer member, and not all watchers have been created there yet. */
  get isMoving(): boolean {
    return this.#isMoving;
  }

  /** A stream may not move if it avoids a full member, or if NATS chooses its member. */
  noteOpening(mayMove: boolean): void {
    this.#mayMove = mayMove;
    this.#server = this.connection.link.server;
  }

  /**
   * Called at a heartbeat, when the watchers' positions are up to date. Returns true if a move has begun: the stream
   * must then drop its attachment.
   */
  considerMove(member: string | undefined, header: Header): boolean {
    const [first] = this.watchers.accepted.values();
    if (first === undefined) return false;
    if (this.#usesOldLogin(member) && this.#canResumeAll()) {
      this.#isMoving = true;
      return true;
    }
    const { members, discovery, log, clock } = this.connection;
    if (!discovery.seeksNearest || member === undefined || !this.#mayMove) return false;

    const now_ms = clock.now_ms();
    const lags = members.noteProgress(member, header.raft_index, log.index, now_ms);
    const nearestOthers = members.nearest(now_ms, [member]);
    // The stream's member is a candidate even if it is marked as silent: the heartbeat shows that it works.
    const isAtNearest = !lags && members.distances.nearest([member, ...nearestOthers]).includes(member);
    if (!isAtNearest || this.#areDistancesOutdated()) discovery.refresh(now_ms, first.principal);

    const hasBetterMember = !isAtNearest && nearestOthers.length > 0 && members.distances.differ;
    const shouldMove = hasBetterMember && this.#hasPauseEnded(now_ms) && this.#canResumeAll();
    if (shouldMove) this.#beginMove();
    return shouldMove;
  }

  endMove(): void {
    this.#isMoving = false;
  }

  /** The client has moved to another NATS server, and cannot close its old login while the stream uses it. */
  #usesOldLogin(member: string | undefined): boolean {
    const { link, localMember } = this.connection;
    const isLocal = member !== undefined && member === localMember?.name;
    return this.#server !== link.server && !isLocal;
  }

  #beginMove(): void {
    const now_ms = this.connection.clock.now_ms();
    this.#moves = now_ms - this.#moved_ms > PAUSE_RESET_MS ? 1 : this.#moves + 1;
    this.#moved_ms = now_ms;
    this.#isMoving = true;
  }

  /** A member was never measured, or the client has changed its NATS server since. */
  #areDistancesOutdated(): boolean {
    const { members, discovery } = this.connection;
    const areAllMeasured = members.names.every((name) => members.distances.has(name));
    return !areAllMeasured || discovery.isAtOtherServer;
  }

  #hasPauseEnded(now_ms: number): boolean {
    const pause_ms = Math.min(PAUSE_MAX_MS, PAUSE_FIRST_MS * 2 ** (this.#moves - 1));
    return now_ms - this.#moved_ms >= pause_ms;
  }

  /**
   * Whether another member would accept every watcher. An open watcher keeps working after its token has expired, but
   * creating it again needs a valid token. So each watcher must have no token, or the token that the client renews.
   */
  #canResumeAll(): boolean {
    const { all, accepted } = this.watchers;
    const hasValidToken = ({ principal }: Subscription): boolean =>
      tokenToSend(principal) === '' || principal === this.connection.login?.principal;
    return accepted.size === all.size && accepted.values().every(hasValidToken);
  }
}
