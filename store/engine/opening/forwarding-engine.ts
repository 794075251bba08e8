/** An Engine that its holder keeps while the database behind it is opened again in another directory. */
import type { Engine } from '../ports.js';

export class ForwardingEngine implements Engine {
  #target: Engine;

  constructor(target: Engine) {
    this.#target = target;
  }

  forwardTo(target: Engine): void {
    this.#target = target;
  }

  readonly getMany: Engine['getMany'] = (keys) => this.#target.getMany(keys);
  readonly write: Engine['write'] = (batch, sync) => this.#target.write(batch, sync);
  readonly iterate: Engine['iterate'] = (from, to, page_bytes) => this.#target.iterate(from, to, page_bytes);
  readonly deleteRange: Engine['deleteRange'] = (from, to) => this.#target.deleteRange(from, to);
  readonly size_bytes: Engine['size_bytes'] = () => this.#target.size_bytes();
  readonly reclaim: Engine['reclaim'] = (kept_bytes) => this.#target.reclaim(kept_bytes);
  readonly close: Engine['close'] = () => this.#target.close();
}
