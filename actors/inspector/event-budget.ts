/**
 * Limits the rate of the events that are reported. What a frame leaves unused is saved for up to a second, so a burst
 * on a quiet member is reported whole. Each kind gets a share of a frame, so a flood of one does not hide the others.
 */

/** The part of a frame that one kind may fill while others could still come. */
const SHARE = 0.2;

export class EventBudget {
  readonly #taken = new Map<string, number>();
  #sum = 0;
  #refused = 0;
  /** For this frame. */
  #events_max: number;

  constructor(
    private readonly per_second: number,
    private readonly frames_per_second: number,
  ) {
    this.#events_max = per_second;
  }

  /** Returns how many events the frame has refused. */
  endFrame(): number {
    const refused = this.#refused;
    const saved = Math.max(0, this.#events_max - this.#sum);
    this.#events_max = Math.min(this.per_second, saved + this.per_second / this.frames_per_second);
    this.#taken.clear();
    this.#sum = 0;
    this.#refused = 0;
    return refused;
  }

  /** Returns false if the frame has no space for another event of this kind. */
  take(kind: string): boolean {
    const share = Math.max(2, Math.floor(this.#events_max * SHARE));
    const before = this.#taken.get(kind) ?? 0;
    if ((this.#sum >= this.#events_max || before >= share) && before > 0) {
      this.#refused++;
      return false;
    }
    this.#taken.set(kind, before + 1);
    this.#sum++;
    return true;
  }
}
