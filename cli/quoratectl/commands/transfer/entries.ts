/** What the sources of an import deliver. */

/** The field `format` of an export. A change that older versions would misread needs a new name. */
export const EXPORT_FORMAT = 'quorate-export-1';

export interface Entry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** The key had a lease at the source. */
  readonly isLeased: boolean;
  /** The time that the key has left, if it expires and the source says when. */
  readonly ttl_ms?: number | undefined;
}

/** What a source says about its entries. */
export interface SourceNotes {
  /** What the source holds, and the entries cannot. */
  readonly warnings?: readonly string[];
  /** Why entries may be missing or old. The import then writes them, but fails. */
  readonly doubts?: readonly string[];
}

/** Passes each entry to `add`. */
export type Source = (add: (entry: Entry) => void) => Promise<SourceNotes>;
