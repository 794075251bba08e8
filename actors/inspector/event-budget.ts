/** Limits the events reported in one frame. Each kind gets a share, so a flood of one does not hide the others. */

/** The part of a frame that one kind may fill while others could still come. */
const SHARE = 0.2;

export class EventBudget {
  readonly #taken = new Map<string, number>();
  #sum = 0;
  #refused = 0;

  constructor(private readonly events_max: number) {}

  get refused(): number {
    return this.#refused;
  }

  /** Returns false if the frame has no space for another event of this kind. */
  take(kind: string): boolean {
    const share = Math.max(2, Math.floor(this.events_max * SHARE));
    const before = this.#taken.get(kind) ?? 0;
    if ((this.#sum >= this.events_max || before >= share) && before > 0) {
      this.#refused++;
      return false;
    }
    this.#taken.set(kind, before + 1);
    this.#sum++;
    return true;
  }
}
