/**
 * The stream that carries a whole state, to a follower or into a backup file:
 *
 *   "QUORATE1" | length (4), head in MessagePack | chunks: length (4), crc32c (4), bytes
 *   0 (4) | SHA-256 of all before it
 *
 * The chunks' bytes, one after the other, are pairs: length of the key (4), length of the value (4), key, value.
 */
import { createHash } from 'node:crypto';
import { crc32c } from '@node-rs/crc32';
import { pack, unpack } from '../../common/formats/codec.js';
import { limits } from '../../common/limits.js';
import { configurationFromTuple, configurationToTuple } from '../../common/formats/configuration-codec.js';
import { indexOf, termOf } from '../../common/formats/peer-codec.js';
import { count, id64, refuse, text, UnknownVersionError } from '../../common/decoding/decode-checks.js';
import type { ClusterId, Index, Revision, SnapshotMark, Term } from '../../common/raft-types.js';
import type { SnapshotSource } from '../ports.js';
import type { EnginePair } from '../engine/ports.js';
import type { StoreState } from '../state/store-state.js';

export const STREAM_MAGIC = Buffer.from('QUORATE1', 'latin1');
/** [safety] A build that would overlook the state's users and roles, or its timelines, refuses the format. */
const formats = { plain: 1, withAuth: 2, withTimelines: 3 } as const;
export const CHUNK_HEAD = 8;
export const PAIR_HEAD = 8;
export const DIGEST_BYTES = 32;

export interface SnapshotHead extends SnapshotMark {
  readonly cluster: ClusterId;
  readonly cluster_name: string;
  readonly revision: Revision;
  /** Absent for the plain format. */
  readonly format?: number;
}

function encodeSnapshotHead(head: SnapshotHead): Uint8Array {
  const { cluster, cluster_name, revision, index, term, format = formats.plain } = head;
  const configuration = configurationToTuple(head.configuration);
  return pack({ format, cluster, cluster_name, revision, index, term, configuration });
}

export function decodeSnapshotHead(bytes: Uint8Array): SnapshotHead {
  const value = unpack(bytes);
  if (typeof value !== 'object' || value === null) return refuse('snapshot head', 'a map', value);
  const fields = value as Record<string, unknown>;
  const format = count(fields['format'], 'snapshot head.format');
  if (format < formats.plain || format > formats.withTimelines)
    throw new UnknownVersionError('snapshot', format, formats.withTimelines);
  return {
    ...(format !== formats.plain && { format }),
    cluster: id64(fields['cluster'], 'snapshot head.cluster') as ClusterId,
    cluster_name: text(fields['cluster_name'], 'snapshot head.cluster_name'),
    revision: count(fields['revision'], 'snapshot head.revision') as Revision,
    index: indexOf(fields['index'], 'snapshot head.index'),
    term: termOf(fields['term'], 'snapshot head.term'),
    configuration: configurationFromTuple(fields['configuration']),
  };
}

/**
 * A stream of `pairs`, which must be the whole state at head's mark. Nothing is read before it is pulled. `size_bytes`
 * may be an estimate.
 */
export function snapshotSource(
  head: SnapshotHead,
  pairs: AsyncIterable<readonly EnginePair[]>,
  size_bytes = 0,
): SnapshotSource {
  const pieces = piecesOf(head, pairs);
  return {
    mark: { index: head.index, term: head.term, configuration: head.configuration },
    size_bytes,
    next: async () => {
      const { done, value } = await pieces.next();
      return done === true ? null : value;
    },
    close: async () => {
      await pieces.return(undefined);
    },
  };
}

async function* piecesOf(
  head: SnapshotHead,
  pairs: AsyncIterable<readonly EnginePair[]>,
): AsyncGenerator<Uint8Array, undefined> {
  const digest = createHash('sha256');
  const hashed = (piece: Buffer): Buffer => {
    digest.update(piece);
    return piece;
  };
  const encoded = encodeSnapshotHead(head);
  yield hashed(Buffer.concat([STREAM_MAGIC, uint32(encoded.length), encoded]));
  for await (const content of contentsOf(pairs)) {
    yield hashed(Buffer.concat([uint32(content.length), uint32(crc32c(content)), content]));
  }
  const end = hashed(uint32(0));
  yield Buffer.concat([end, digest.digest()]);
}

/** Packs the pairs into chunks, all full except the last. A pair may span several chunks. */
async function* contentsOf(pairs: AsyncIterable<readonly EnginePair[]>): AsyncGenerator<Buffer, void> {
  const full = limits.snapshot_chunk_bytes - CHUNK_HEAD;
  let parts: Uint8Array[] = [];
  let bytes = 0;
  for await (const page of pairs) {
    const packed = packPairs(page);
    parts.push(packed);
    bytes += packed.length;
    if (bytes < full) continue;
    let rest = Buffer.concat(parts);
    for (; rest.length >= full; rest = rest.subarray(full)) yield rest.subarray(0, full);
    parts = [rest];
    bytes = rest.length;
  }
  if (bytes > 0) yield Buffer.concat(parts);
}

function packPairs(pairs: readonly EnginePair[]): Buffer {
  const packed = Buffer.allocUnsafe(
    pairs.reduce((sum, [key, value]) => sum + PAIR_HEAD + key.length + value.length, 0),
  );
  let at = 0;
  for (const [key, value] of pairs) {
    at = packed.writeUInt32BE(value.length, packed.writeUInt32BE(key.length, at));
    packed.set(key, at);
    packed.set(value, at + key.length);
    at += key.length + value.length;
  }
  return packed;
}

function uint32(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

const AFTER_EVERY_KEY = Uint8Array.of(0xff);

function formatOf({ timelines, auth }: StoreState): number {
  if (timelines.hasRows) return formats.withTimelines;
  return auth.hasRows ? formats.withAuth : formats.plain;
}

/** A snapshot of an open store, as flushed at the moment of the call. */
export async function streamOf(
  state: StoreState,
  cluster: ClusterId,
  cluster_name: string,
  size_bytes: number,
): Promise<SnapshotSource> {
  // Serialized with writes, so that the pairs and the head describe the same state.
  const { head, pages } = await state.inTurn(async () => ({
    head: {
      cluster,
      cluster_name,
      revision: state.flushed.revision as Revision,
      index: state.flushed.index as Index,
      term: state.flushed.term as Term,
      configuration: state.configuration.configuration,
      format: formatOf(state),
    },
    pages: state.engine.iterate(Uint8Array.of(0), AFTER_EVERY_KEY)[Symbol.asyncIterator](),
  }));
  const pairs = { [Symbol.asyncIterator]: () => pages };
  const source = snapshotSource(head, pairs, size_bytes);
  return {
    ...source,
    close: async () => {
      await source.close();
      await pages.return?.();
    },
  };
}
