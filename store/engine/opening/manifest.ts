/** Reads RocksDB's MANIFEST: a series of edits, which add up to the files that a database consists of. */
import { BytesReader } from '../../rows/varint.js';
import { intactRecords } from './record-file.js';

export interface Manifest {
  /** The size of each data file, by its name. */
  readonly dataFiles: Map<string, number>;
  /** Write-ahead logs with a lower number are obsolete. */
  firstLog: number;
  /** RocksDB numbers all writes. The data files have none after this one. */
  lastSequence: number;
  /** The length of the intact edits. */
  intact_bytes: number;
}

const tags = { firstLog: 2, lastSequence: 4, removedFile: 6, addedFile: 103 } as const;
/** The tags of the other fields that can precede the data files of an edit. */
const numberTags = [3, 9, 10, 203];
const COMPARATOR_TAG = 1;
const CURSOR_TAG = 5;
/** A field with this bit in its tag begins with its length. */
const SKIPPABLE = 1 << 13;
const END_OF_PROPERTIES = 1;

export function parseManifest(file: Buffer): Manifest {
  const manifest: Manifest = { dataFiles: new Map(), firstLog: 0, lastSequence: 0, intact_bytes: 0 };
  for (const { fragments, end } of intactRecords(file)) {
    applyEdit(manifest, new BytesReader(Buffer.concat(fragments)));
    manifest.intact_bytes = end;
  }
  return manifest;
}

function applyEdit(manifest: Manifest, edit: BytesReader): void {
  while (!edit.done) {
    const tag = edit.number();
    if (tag === tags.firstLog) manifest.firstLog = Math.max(manifest.firstLog, edit.number());
    else if (tag === tags.lastSequence) manifest.lastSequence = Math.max(manifest.lastSequence, edit.number());
    else if (tag === tags.removedFile) manifest.dataFiles.delete(readName(edit));
    else if (tag === tags.addedFile) manifest.dataFiles.set(readName(edit), readSize(edit));
    else if (!skipField(edit, tag)) return;
  }
}

/** A file is given by its level and its number. */
function readName(edit: BytesReader): string {
  edit.number();
  return `${String(edit.number()).padStart(6, '0')}.sst`;
}

/** The size is followed by the file's range of keys, its range of sequence numbers, and its properties. */
function readSize(edit: BytesReader): number {
  const size = edit.number();
  edit.bytes();
  edit.bytes();
  edit.number();
  edit.number();
  while (edit.number() !== END_OF_PROPERTIES) edit.bytes();
  return size;
}

/** False for an unknown tag. Those come last in an edit. */
function skipField(edit: BytesReader, tag: number): boolean {
  const hasNumber = numberTags.includes(tag) || tag === CURSOR_TAG;
  const hasBytes = tag === COMPARATOR_TAG || tag === CURSOR_TAG || (tag & SKIPPABLE) !== 0;
  if (hasNumber) edit.number();
  if (hasBytes) edit.bytes();
  return hasNumber || hasBytes;
}
