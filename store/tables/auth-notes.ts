/**
 * Facts about callers that a member records as it applies the log. Earlier versions neither write nor read the rows, so
 * members may differ. [safety] The notes are in no hash, and no command's result depends on them.
 *
 *     n d                       the last `auth disable`: its log index and auth revision, as JSON
 *     n g <lease, decimal>      the user who granted that lease
 */
import type { AuthNotes } from '../../common/auth/accounts.js';
import type { Engine, EngineWrite } from '../engine/ports.js';
import { notesPrefix, prefixRange } from '../rows/keys.js';
import { PAGE_BYTES, type ReplicatedTable, ROW_BYTES, type TableFlush } from './replicated-table.js';

export class AuthNotesTable implements ReplicatedTable, AuthNotes {
  disabled = { index: 0, revision: 0 };
  bytes = 0;
  readonly #rows = new Map<string, string>();
  readonly #changed: EngineWrite[] = [];
  readonly #unflushed: { readonly index: number; readonly writes: readonly EngineWrite[] }[] = [];

  get size(): number {
    return this.#rows.size;
  }

  grantorOf(lease: bigint): string | undefined {
    return this.#rows.get(`g${lease}`);
  }

  setGrantor(lease: bigint, user: string | undefined): void {
    if (user !== this.grantorOf(lease)) this.#change(`g${lease}`, user);
  }

  setDisabled(at: AuthNotes['disabled']): void {
    this.#change('d', JSON.stringify(at));
  }

  async load(engine: Engine): Promise<void> {
    for await (const rows of engine.iterate(...prefixRange(notesPrefix), PAGE_BYTES)) {
      for (const [key, value] of rows) this.#set(Buffer.from(key).toString('utf8', 1), Buffer.from(value).toString());
    }
  }

  commit(index: number): void {
    if (this.#changed.length > 0) this.#unflushed.push({ index, writes: this.#changed.splice(0) });
  }

  flush(index: number): TableFlush {
    const entries = this.#unflushed.splice(0, this.#unflushed.findLastIndex((each) => each.index <= index) + 1);
    return { writes: entries.flatMap(({ writes }) => writes), done: () => undefined };
  }

  readonly hashed: ReplicatedTable['hashed'] = () => [];

  #change(name: string, text: string | undefined): void {
    const key = Buffer.from(`${notesPrefix}${name}`);
    this.#changed.push(text === undefined ? { type: 'delete', key } : { type: 'put', key, value: Buffer.from(text) });
    this.#set(name, text);
  }

  #set(name: string, text: string | undefined): void {
    const rowSize = (row?: string): number => (row === undefined ? 0 : name.length + row.length + ROW_BYTES);
    this.bytes += rowSize(text) - rowSize(this.#rows.get(name));
    if (text === undefined) {
      this.#rows.delete(name);
      return;
    }
    this.#rows.set(name, text);
    if (name === 'd') this.disabled = JSON.parse(text) as AuthNotes['disabled'];
  }
}
