/**
 * A *holder* is the object on which a program calls `lock` and `unlock`, or `campaign` and `resign`. Each call gets a
 * contender of its own. They take turns, so one caller is *inside* at a time, from its win until its `unlock`.
 *
 * [safety] The calls do not tell who makes them. So a caller stays inside even if its key is lost: its guard must stay
 * false, and its `unlock` must not release the next caller's hold.
 */
import type { QueuePosition } from '../../../machines/client/contender.machine.js';
import type { WaitOptions } from '../../connection/wait.js';
import type { Session } from '../session.js';
import { type Contender, type ContenderParts, createContender } from './contender.js';
import { LockLostError } from './lock-errors.js';
import { stillExists } from './lock-queue.js';
import { createTurns } from './session-queues.js';
import { Scope } from '../../scope/scope.js';

interface Hold {
  readonly contender: Contender;
  readonly position: QueuePosition;
}

export class Holder {
  readonly #turns = createTurns();
  /** The calls that have yet to win, in order. */
  readonly #waiting = new Set<Contender>();
  #inside: Hold | undefined;
  /** The latest release. It never rejects. */
  #released: Promise<unknown> | undefined;
  /** A caller has waited for another's `unlock`. */
  #isShared = false;

  constructor(private readonly session: Session) {}

  /** The position of the caller inside, also if its hold is lost. */
  get position(): QueuePosition | undefined {
    return this.#inside?.position;
  }

  /** The position of the first caller that waits, once it has a key. */
  get nextPosition(): QueuePosition | undefined {
    const [next] = this.#waiting;
    return next?.position;
  }

  get held(): boolean {
    return this.#inside?.contender.held === true;
  }

  get isOnlyWaiting(): boolean {
    return this.#inside === undefined && this.#waiting.size > 0;
  }

  /** Resolves to the fencing token. */
  async enter(parts: ContenderParts, mayWait: boolean, options: WaitOptions): Promise<number> {
    const contender = createContender(parts, this.#turns);
    const callEnded = new AbortController();
    this.#waiting.add(contender);
    try {
      const position = await contender.contend(mayWait, options, this.#checkForLoss(callEnded.signal));
      this.#inside = { contender, position };
      return position.revision;
    } finally {
      this.#waiting.delete(contender);
      callEnded.abort();
    }
  }

  resume(parts: ContenderParts, position: QueuePosition): void {
    const contender = createContender(parts, this.#turns);
    contender.resume(position);
    this.#inside = { contender, position };
  }

  /** Reports that the key at this position no longer exists. */
  depose(position: QueuePosition): void {
    if (this.#inside?.position === position) this.#inside.contender.depose();
  }

  /**
   * Resolves to false if nobody is inside. [safety] It outlasts an outage, because a caller that repeated a failed
   * `unlock` might release the next caller's hold.
   */
  async leave(): Promise<boolean> {
    const hold = this.#inside;
    if (hold === undefined) {
      await this.#released;
      return false;
    }
    this.#isShared ||= this.#waiting.size > 0;
    this.#inside = undefined;
    const releasing = hold.contender.release();
    this.#released = releasing.catch(() => (this.#inside ??= hold));
    await releasing;
    return true;
  }

  /** Releases the hold. Without one, it gives up the calls that wait, unless they are other callers'. */
  async dispose(): Promise<void> {
    if (this.#inside !== undefined) await this.leave();
    else if (!this.#isShared) await Promise.all([...this.#waiting].map((contender) => contender.release()));
  }

  /** Refuses a call that is alone behind a lost hold. It may be that hold's caller, who would wait for itself. */
  async #checkForLoss(signal: AbortSignal): Promise<void> {
    const hold = this.#inside;
    const isAloneBehind = (): boolean => hold === this.#inside && this.#waiting.size === 1;
    if (hold === undefined || !isAloneBehind() || !this.session.alive) return;
    const scope = Scope.until(this.session.client, signal);
    const isLost = !hold.contender.held || !(await stillExists(scope, hold.position));
    if (!isLost || !isAloneBehind()) return;
    hold.contender.depose();
    throw new LockLostError(
      hold.position.key,
      'its key was deleted; the caller that won it must first unlock or resign',
    );
  }
}
