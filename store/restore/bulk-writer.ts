/** Unsynced writes in batches: the engine writes one batch while the caller gathers the next. */
import { sliceSizes } from '../../common/slice-sizes.js';
import type { Engine, EngineWrite } from '../engine/ports.js';

export class BulkWriter {
  #batch: EngineWrite[] = [];
  #bytes = 0;
  #writing = Promise.resolve();

  constructor(
    private readonly engine: Engine,
    private readonly step: () => void,
  ) {}

  /** The batch should be sent. */
  get isFull(): boolean {
    return this.#bytes >= sliceSizes.restore_batch_bytes;
  }

  add(write: EngineWrite): void {
    this.#batch.push(write);
    this.#bytes += write.key.length + (write.type === 'put' ? write.value.length : 0);
  }

  /** Starts the write of the batch. Throws if the previous write failed. */
  async send(): Promise<void> {
    await this.#writing;
    this.step();
    this.#writing = this.engine.write(this.#batch, false);
    // Keeps a failure from counting as unhandled until the next call throws it.
    void this.idle();
    this.#batch = [];
    this.#bytes = 0;
  }

  async drain(): Promise<void> {
    await this.send();
    await this.#writing;
  }

  /** Resolves when no write is under way. Never rejects. */
  idle(): Promise<void> {
    return this.#writing.catch(() => undefined);
  }
}
