/** Writes a database's pages to an export's target, and then appends the SHA-256. */
import { createHash } from 'node:crypto';
import { crc32c } from '@node-rs/crc32';
import { BoltWriter } from '../bolt/writer.js';
import type { ExportProgress, ExportResult, ExportTarget } from '../ports.js';
import { bucketNames, HASH_BYTES } from './layout.js';

const CHUNK_BYTES = 1024 * 1024;

export class ExportFile {
  readonly database = new BoltWriter();
  /** The size and the checksum of the pages written so far, which do not include the meta pages. */
  #written_bytes = 0;
  #checksum = 0;

  constructor(
    private readonly target: ExportTarget,
    private readonly estimated_bytes: number,
  ) {
    for (const name of bucketNames) this.database.bucket(name);
  }

  /** Ends a slice of work. */
  async step(phase: ExportProgress['phase']): Promise<void> {
    if (this.database.output.length >= CHUNK_BYTES) await this.#writePages();
    const done_bytes = this.#written_bytes + this.database.output.length;
    await this.target.step({ phase, done_bytes, total_bytes: Math.max(done_bytes, this.estimated_bytes) });
  }

  async finish(): Promise<Pick<ExportResult, 'size_bytes' | 'sha256'>> {
    const metaPages = this.database.finish();
    await this.#writePages();
    await this.target.write(metaPages, 0);
    const size = metaPages.length + this.#written_bytes;
    const digest = await this.#readBack(metaPages, size);
    await this.target.write(digest, size);
    return { size_bytes: size + HASH_BYTES, sha256: digest.toString('hex') };
  }

  async #writePages(): Promise<void> {
    const { bytes, at } = this.database.output.take();
    this.#checksum = crc32c(bytes, this.#checksum);
    this.#written_bytes += bytes.length;
    await this.target.write(bytes, at);
  }

  /** The hash needs a second pass, because it begins with the meta pages, which are known last. */
  async #readBack(metaPages: Buffer, size: number): Promise<Buffer> {
    const start = Buffer.alloc(metaPages.length);
    await this.target.read(start, 0);
    const hash = createHash('sha256').update(start);
    const buffer = Buffer.alloc(Math.min(size, CHUNK_BYTES));
    let checksum = 0;
    for (let at = start.length; at < size;) {
      const chunk = buffer.subarray(0, size - at);
      await this.target.read(chunk, at);
      hash.update(chunk);
      checksum = crc32c(chunk, checksum);
      at += chunk.length;
      await this.target.step({ phase: 'hashing', done_bytes: at, total_bytes: size });
    }
    // [safety] Otherwise the hash would vouch for bytes that changed on their way through the disk.
    if (checksum === this.#checksum && start.equals(metaPages)) return hash.digest();
    throw new Error('the snapshot file does not read back as it was written: check the disk that it is on');
  }
}
