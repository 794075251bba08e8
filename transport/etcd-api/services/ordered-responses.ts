/** Keeps the responses of a stream in the order of their requests. Each request takes a turn. */

/** A class, because every watcher keeps its turn: closures would take several times the memory. */
export class Turn {
  /** This turn and all before it have ended, so its messages are sent at once. */
  isOver = false;
  private hasEnded = false;
  private actions: (() => void)[] = [];

  /** `queue`: the turns of its stream that are not over, oldest first. */
  constructor(private readonly queue: Turn[]) {
    queue.push(this);
  }

  /** Runs the function once all earlier turns have ended, which may be now. */
  run(action: () => void): void {
    if (this.isOver) return action();
    this.actions.push(action);
    this.advance();
  }

  /** Lets the next turn follow. */
  end(): void {
    this.hasEnded = true;
    this.advance();
  }

  private advance(): void {
    const { queue } = this;
    for (let first = queue[0]; first !== undefined; first = queue[0]) {
      const { actions } = first;
      first.actions = [];
      for (const action of actions) action();
      if (!first.hasEnded) return;
      first.isOver = true;
      queue.shift();
    }
  }
}
