/** What programs are told about their writes, each of which has a unique value, and whether that was true. */
import { must } from '../../checks/failure.js';
import { isInDoubt } from '../program.js';
import type { Scene } from '../scene.js';

export class Writes {
  readonly #scene: Scene;
  /** The revision at which each value was first stored. */
  readonly #applied = new Map<string, number>();
  readonly #refused = new Set<string>();

  /** For the values below `prefix`. */
  constructor(scene: Scene, prefix: string) {
    this.#scene = scene;
    scene.keys.onChange(prefix, ({ after, revision }) => {
      if (after === undefined) return;
      const { value } = after;
      must((this.#applied.get(value) ?? revision) === revision, 'a write is applied once', { value, revision });
      must(!this.#refused.has(value), 'a write that was refused is not applied', { value, revision });
      this.#applied.set(value, revision);
    });
  }

  revisionOf(value: string): number | undefined {
    return this.#applied.get(value);
  }

  /** Settles like `write`, which stores `value` unless `hasWritten` says otherwise. */
  async follow<T>(value: string, write: Promise<T>, hasWritten = (_result: T) => true): Promise<T> {
    const result = await write.catch((error: unknown) => {
      if (isInDoubt(error)) this.#scene.count('in doubt');
      else this.refuse(value);
      throw error;
    });
    this.#scene.count('answered');
    if (hasWritten(result)) must(this.#applied.has(value), 'a write that has succeeded is stored', { value });
    else this.refuse(value);
    return result;
  }

  refuse(value: string): void {
    must(!this.#applied.has(value), 'a write that was refused is not applied', { value });
    this.#refused.add(value);
  }
}
