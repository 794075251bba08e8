/** Which faults come when. The seed alone decides their order; how far a run gets depends on the machine. */
import type { Chance } from '../../../test-kit/testing/simulated/random.js';
import { type Fault, type FaultName, faultOf } from './faults/all.js';

/** Gives each card once before any comes again, so that a short run has as many kinds as it can. */
export class Deck<Card> {
  readonly #left: Card[];

  constructor(
    private readonly cards: readonly Card[],
    private readonly chance: Chance,
  ) {
    this.#left = [...chance.shuffled(cards)];
  }

  /** Undefined if no card fits. */
  draw(fits: (card: Card) => boolean = () => true): Card | undefined {
    if (!this.#left.some(fits)) this.#left.push(...this.chance.shuffled(this.cards.filter(fits)));
    const index = this.#left.findIndex(fits);
    return index < 0 ? undefined : this.#left.splice(index, 1)[0];
  }
}

export class Schedule {
  readonly #deck: Deck<FaultName>;
  /** A cluster that begins on the last release is upgraded before anything else. */
  #opening: FaultName | undefined;

  /** `overlap` is the share of the turns that have two faults. */
  constructor(
    names: readonly FaultName[],
    private readonly overlap: number,
    private readonly chance: Chance,
  ) {
    this.#deck = new Deck(names, chance);
    this.#opening = this.#deck.draw((name) => name === 'rolling upgrade');
  }

  /** The faults of the next turn. `isSteady` leaves out those that restart a process. */
  next(isSteady: boolean): FaultName[] {
    const isAllowed = (name: FaultName): boolean => !isSteady || faultOf(name).restarts !== true;
    const first = this.#opening ?? this.#deck.draw(isAllowed);
    this.#opening = undefined;
    if (first === undefined) return [];
    if (!this.chance.happens(this.overlap)) return [first];
    const second = this.#deck.draw((name) => isAllowed(name) && faultOf(name).strikes !== faultOf(first).strikes);
    return second === undefined ? [first] : [first, second];
  }

  /** A fault of one of these parts, to run beside a recovery, or none. */
  beside(parts: readonly Fault['strikes'][]): FaultName[] {
    if (!this.chance.happens(this.overlap)) return [];
    const name = this.#deck.draw((each) => parts.includes(faultOf(each).strikes));
    return name === undefined ? [] : [name];
  }
}
