/** Snapshot files in memory, on a disk whose free space a test can set. */
import type { CopyFiles, PartFile } from '../../../store/ports.js';

export class MemoryCopyFiles implements CopyFiles {
  free_bytes = Infinity;
  /** Files that are not closed yet. */
  open = 0;
  readonly published = new Map<string, Uint8Array>();
  /** Runs before each operation on a file; it may wait or throw. */
  before: (operation: 'create' | 'write' | 'read' | 'sync' | 'publish', bytes: number) => unknown = () => undefined;

  scratch(): Promise<PartFile> {
    return this.part('');
  }

  async part(path: string): Promise<PartFile> {
    await this.before('create', 0);
    let content = Buffer.alloc(0);
    this.open++;
    return {
      directory: 'memory',
      write: async (bytes, at) => {
        await this.before('write', bytes.length);
        if (at + bytes.length > content.length) content = Buffer.concat([content], at + bytes.length);
        content.set(bytes, at);
      },
      read: async (into, at) => {
        await this.before('read', into.length);
        into.set(content.subarray(at, at + into.length));
      },
      sync: async () => {
        await this.before('sync', 0);
      },
      free_bytes: async () => this.free_bytes - content.length,
      publish: async () => {
        await this.before('publish', 0);
        this.published.set(path, content);
      },
      close: async () => {
        this.open--;
      },
    };
  }
}
