/** Writes a bbolt database in one pass, without I/O of its own: the caller takes the pages as they are finished. */
import { BUCKET_FLAG, encodeMeta } from './format.js';
import { PAGE_BYTES, PageOutput } from './page-output.js';
import { TreeWriter } from './tree-writer.js';

export class BoltWriter {
  readonly output = new PageOutput();
  readonly #buckets = new Map<string, TreeWriter>();

  /** Creates the bucket at the first call. Names are latin-1. Buckets may be filled in any order. */
  bucket(name: string): TreeWriter {
    return this.#buckets.getOrInsertComputed(name, () => new TreeWriter(this.output));
  }

  /** Adds the last pages to `output`, and returns the two meta pages, which belong at the start of the file. */
  finish(): Buffer {
    const tree = new TreeWriter(this.output, BUCKET_FLAG);
    for (const name of [...this.#buckets.keys()].sort()) {
      tree.put(Buffer.from(name, 'latin1'), this.bucket(name).finishBucket());
    }
    const root = tree.finish();
    const meta = { page_bytes: PAGE_BYTES, root, pages: this.output.pages };
    return Buffer.concat([encodeMeta(0, { ...meta, transaction: 2 }), encodeMeta(1, { ...meta, transaction: 1 })]);
  }
}
