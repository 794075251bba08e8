/** Counts what a connection holds, against its own bound and that of the server. */

export class Budget {
  used = 0;

  constructor(
    private readonly max: number,
    private readonly parent: Budget | null = null,
  ) {}

  get isExceeded(): boolean {
    return this.used > this.max;
  }

  /** Adds the amount if both bounds allow it. A negative amount always fits. */
  take(amount: number): boolean {
    if (amount > 0 && this.used + amount > this.max) return false;
    if (this.parent !== null && !this.parent.take(amount)) return false;
    this.used += amount;
    return true;
  }

  /** Adds the amount whatever the bounds are. */
  add(amount: number): void {
    this.used += amount;
    this.parent?.add(amount);
  }
}
