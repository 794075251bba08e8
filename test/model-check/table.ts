/** Keeps one object for each value, so that equal values can be compared with `===` and named by a number. */
export class Table<T> {
  readonly #known = new Map<string, T>();

  /** The object with this key. `make` is called only for a new key. */
  get(key: string, make: (number: number) => T): T {
    let found = this.#known.get(key);
    if (found === undefined) {
      found = make(this.#known.size);
      this.#known.set(key, found);
    }
    return found;
  }
}
