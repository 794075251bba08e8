/**
 * The *records* of which the Raft log's files consist, and the encoding of a batch of them. The files are only appended
 * to, so every change of the log is a record: a new entry, a new *hard state* (term, vote and commit index), a *trim*
 * of old entries, or the *install* of a snapshot. A *mark* is the index, term and membership after which the log then
 * starts. log-state.ts applies the records.
 */
import { decodeEntry, encodedEntryBytes, pack, unpack, writeEntry } from '../../common/formats/codec.js';
import { putUint32 } from '../../common/base/bytes.js';
import { unreachable } from '../../common/base/invariant.js';
import { configurationFromTuple, configurationToTuple } from '../../common/formats/configuration-codec.js';
import { indexOf, termOf } from '../../common/formats/peer-codec.js';
import {
  DecodeError,
  flag,
  id64,
  tuple,
  type Tuple,
  text,
  UnknownVersionError,
} from '../../common/decoding/decode-checks.js';
import type { ClusterId, Entry, HardState, MemberId, SnapshotMark } from '../../common/raft-types.js';
import { FRAME_HEAD } from './log-frames.js';

export type LogRecord =
  | { readonly type: 'hardState'; readonly hardState: HardState }
  /** Replaces what the log holds from its index on. */
  | { readonly type: 'entry'; readonly entry: Entry }
  /** The id of the cluster that entry 1, in the same batch, bootstraps. */
  | { readonly type: 'bootstrap'; readonly cluster: ClusterId }
  /** `kept`: the entries after the mark continue the snapshot, and stay. This is decided on writing, not on reading. */
  | {
      readonly type: 'install';
      readonly mark: SnapshotMark;
      readonly stateDirectory: string;
      readonly cluster: ClusterId;
      readonly kept: boolean;
    }
  | { readonly type: 'trim'; readonly mark: SnapshotMark };

/** These numbers are stored on disk. Add new numbers, but never change existing ones. */
const kinds = { hardState: 1, entry: 2, bootstrap: 3, install: 4, trim: 5 } as const satisfies Record<
  LogRecord['type'],
  number
>;
/** kind (1), length (4) */
const RECORD_HEAD = 5;

/** Encodes the records in order, leaving space for the frame's head before them, and `spare_bytes` after them. */
export function encodeRecords(records: readonly LogRecord[], spare_bytes = 0): Buffer {
  const bodies = records.map(bodyOf);
  const frame_bytes = bodies.reduce((sum, body) => sum + RECORD_HEAD + lengthOf(body), FRAME_HEAD);
  const bytes = Buffer.allocUnsafe(frame_bytes + spare_bytes);
  let at = FRAME_HEAD;
  bodies.forEach((body, i) => {
    const length = lengthOf(body);
    bytes[at] = kinds[(records[i] as LogRecord).type];
    putUint32(bytes, at + 1, length);
    at += RECORD_HEAD;
    if (body instanceof Uint8Array) bytes.set(body, at);
    else writeEntry(body, bytes, at);
    at += length;
  });
  return bytes;
}

const lengthOf = (body: Uint8Array | Entry): number =>
  body instanceof Uint8Array ? body.length : encodedEntryBytes(body);

/** Entries are views of `payload`. */
export function decodeRecords(payload: Buffer): LogRecord[] {
  const records: LogRecord[] = [];
  for (let at = 0; at < payload.length;) {
    if (at + RECORD_HEAD > payload.length) throw new DecodeError('log record: its header is truncated');
    const kind = payload.readUInt8(at);
    const end = at + RECORD_HEAD + payload.readUInt32BE(at + 1);
    if (end > payload.length) throw new DecodeError('log record: it is truncated');
    records.push(recordFrom(kind, payload.subarray(at + RECORD_HEAD, end)));
    at = end;
  }
  return records;
}

/** An entry is returned as it is, and later encoded directly into the batch. */
function bodyOf(record: LogRecord): Uint8Array | Entry {
  switch (record.type) {
    case 'entry':
      return record.entry;
    case 'hardState':
      return pack(hardStateToRow(record.hardState));
    case 'bootstrap':
      return pack([record.cluster]);
    case 'install':
      return pack([markToRow(record.mark), record.stateDirectory, record.cluster, record.kept]);
    case 'trim':
      return pack(markToRow(record.mark));
    default:
      return unreachable(record);
  }
}

function recordFrom(kind: number, body: Uint8Array): LogRecord {
  switch (kind) {
    case kinds.entry:
      return { type: 'entry', entry: decodeEntry(body) };
    case kinds.hardState:
      return { type: 'hardState', hardState: hardStateFromRow(unpack(body)) };
    case kinds.bootstrap:
      return { type: 'bootstrap', cluster: id64(tuple(unpack(body), 1, 'birth')[0], 'birth.cluster') as ClusterId };
    case kinds.install: {
      const [mark, stateDirectory, cluster, kept] = tuple(unpack(body), 4, 'install');
      return {
        type: 'install',
        mark: markFromRow(mark),
        stateDirectory: text(stateDirectory, 'install.stateDirectory'),
        cluster: id64(cluster, 'install.cluster') as ClusterId,
        kept: flag(kept, 'install.kept'),
      };
    }
    case kinds.trim:
      return { type: 'trim', mark: markFromRow(unpack(body)) };
    default:
      throw new UnknownVersionError('log record kind', kind, kinds.trim);
  }
}

export const hardStateToRow = (hardState: HardState): Tuple => [
  hardState.currentTerm,
  hardState.votedFor,
  hardState.commitIndex,
];

export function hardStateFromRow(value: unknown): HardState {
  const [term, vote, commit] = tuple(value, 3, 'hard state');
  return {
    currentTerm: termOf(term, 'hard state.term'),
    votedFor: vote === null ? null : (id64(vote, 'hard state.vote') as MemberId),
    commitIndex: indexOf(commit, 'hard state.commit'),
  };
}

export const markToRow = (mark: SnapshotMark): Tuple => [
  mark.index,
  mark.term,
  configurationToTuple(mark.configuration),
];

export function markFromRow(value: unknown): SnapshotMark {
  const [index, term, configuration] = tuple(value, 3, 'mark');
  return {
    index: indexOf(index, 'mark.index'),
    term: termOf(term, 'mark.term'),
    configuration: configurationFromTuple(configuration),
  };
}
