/** The disk and the engines as one incarnation sees them. Their reads may take time, and what is open is known. */
import type { MemoryEngineFactory } from '../../../store/engine/memory-engine.js';
import type { Disk, Engine, EngineFactory } from '../../../store/engine/ports.js';
import type { SimulatedDisk } from '../../../test-kit/testing/simulated/disk.js';
import type { Incarnation } from '../../../test-kit/testing/simulated/incarnation.js';
import { replace } from '../../model/replace.js';

/** How long the next read of an engine takes. With 0, nothing else can happen during it. */
export type ReadDelay = () => number;

export class Storage {
  readonly disk: Disk;
  readonly engines: EngineFactory;
  readonly #open = new Map<object, string>();

  constructor(
    disk: SimulatedDisk,
    engines: MemoryEngineFactory,
    private readonly incarnation: Incarnation,
    private readonly readDelay: ReadDelay,
  ) {
    const mounted = disk.mount(incarnation);
    engines.beforeWrite = (_directory, sync) => disk.wait(incarnation, sync);
    this.disk = replace(mounted, { open: async (path) => this.#noteOpen(await mounted.open(path), path) });
    this.engines = replace<EngineFactory>(engines, {
      open: async (directory, accept) => {
        // The store keeps the engine that it is given to accept.
        let slow: Engine | undefined;
        const engine = await engines.open(directory, (given, findings) => {
          slow = this.#slowed(given);
          return accept?.(slow, findings) ?? Promise.resolve();
        });
        return this.#noteOpen(slow ?? engine, directory);
      },
    });
  }

  /** The paths of the files and engines that are open. */
  get open(): readonly string[] {
    return [...this.#open.values()];
  }

  #noteOpen<Handle extends { close(): Promise<void> }>(handle: Handle, path: string): Handle {
    const close = handle.close.bind(handle);
    this.#open.set(handle, path);
    handle.close = () => {
      this.#open.delete(handle);
      return close();
    };
    return handle;
  }

  /** As in RocksDB, a read sees the rows as they are at its call, and its result comes later. */
  #slowed(engine: Engine): Engine {
    const later = async <T>(found: T): Promise<T> => {
      const delay_ms = this.readDelay();
      if (delay_ms > 0) await new Promise<void>((resolve) => this.incarnation.reachAfter(delay_ms, resolve));
      return found;
    };
    async function* slowPages<Page>(pages: AsyncIterable<Page>): AsyncIterable<Page> {
      for await (const page of pages) yield await later(page);
    }
    return replace(engine, {
      getMany: (keys) => engine.getMany(keys).then(later),
      iterate: (...range) => slowPages(engine.iterate(...range)),
      close: () => engine.close(),
    });
  }
}
