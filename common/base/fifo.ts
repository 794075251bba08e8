/** A first-in-first-out queue. An array's `shift` takes time in proportion to its length once it is long. */

interface Link<Item> {
  readonly item: Item;
  next: Link<Item> | undefined;
}

export class Fifo<Item> {
  #first: Link<Item> | undefined;
  #last: Link<Item> | undefined;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get first(): Item | undefined {
    return this.#first?.item;
  }

  push(item: Item): void {
    const link = { item, next: undefined };
    if (this.#last === undefined) this.#first = link;
    else this.#last.next = link;
    this.#last = link;
    this.#size++;
  }

  shift(): Item | undefined {
    const link = this.#first;
    if (link === undefined) return undefined;
    this.#first = link.next;
    if (this.#first === undefined) this.#last = undefined;
    // A link in the old generation would keep all later ones alive through the minor collections.
    link.next = undefined;
    this.#size--;
    return link.item;
  }
}
