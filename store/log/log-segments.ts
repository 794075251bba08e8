/**
 * The log's files, log/<number>: a head that summarizes all earlier segments, then frames, then zeros. So the log can
 * be read from any segment on, as long as the entries it still needs are there.
 */
import { crc32c } from '@node-rs/crc32';
import { pack, unpack } from '../../common/formats/codec.js';
import { configurationFromTuple, configurationToTuple } from '../../common/formats/configuration-codec.js';
import { count, id64, list, tuple, text, UnknownVersionError } from '../../common/decoding/decode-checks.js';
import type { ClusterId } from '../../common/raft-types.js';
import { emptyContent, lastIndex, type LogContent } from './log-state.js';
import type { FramePosition } from './log-frames.js';
import { hardStateFromRow, hardStateToRow, markFromRow, markToRow } from './log-records.js';

export const LOG_DIRECTORY = 'log';
const MAGIC = Buffer.from('QUORATEL', 'latin1');
const SEGMENT_VERSION = 1;
/** magic (8), version (4), length of the body (4), crc of both and the body (4) */
const HEAD = 20;

export const segmentPath = (number: number): string => `${LOG_DIRECTORY}/${String(number).padStart(16, '0')}`;

/** The number of a segment's file, or undefined for any other name. */
export const segmentNumber = (name: string): number | undefined => (/^\d{16}$/.test(name) ? Number(name) : undefined);

export interface SegmentHead {
  readonly nextFrame: FramePosition;
  readonly content: LogContent;
  /** The offset of its first frame. */
  readonly end: number;
}

export function encodeSegmentHead(nextFrame: FramePosition, content: LogContent): Uint8Array {
  const body = pack([
    [nextFrame.segment, nextFrame.sequence, nextFrame.chain],
    hardStateToRow(content.hardState),
    markToRow(content.start),
    content.cluster,
    content.stateDirectory,
    lastIndex(content),
    content.firstMembers === null ? null : configurationToTuple({ voters: content.firstMembers, learners: [] }),
  ]);
  const bytes = Buffer.alloc(HEAD + body.length);
  MAGIC.copy(bytes);
  bytes.writeUInt32BE(SEGMENT_VERSION, 8);
  bytes.writeUInt32BE(body.length, 12);
  bytes.set(body, HEAD);
  bytes.writeUInt32BE(headCrc(bytes, body.length), 16);
  return bytes;
}

/** The head, or undefined if it is broken: torn when the file was created, or corrupt. */
export function decodeSegmentHead(bytes: Buffer, path: string): SegmentHead | undefined {
  if (bytes.length < HEAD || MAGIC.compare(bytes, 0, 8) !== 0) return undefined;
  const length = bytes.readUInt32BE(12);
  if (HEAD + length > bytes.length || headCrc(bytes, length) !== bytes.readUInt32BE(16)) return undefined;
  const version = bytes.readUInt32BE(8);
  if (version !== SEGMENT_VERSION) throw new UnknownVersionError(path, version, SEGMENT_VERSION);
  const [at, hardState, start, cluster, stateDirectory, last, bootstrap] = tuple(
    unpack(bytes.subarray(HEAD, HEAD + length)),
    7,
    `${path}: head`,
  );
  const [segment, sequence, chain] = list(at, 'head.place').map((value) => count(value, 'head.place'));
  return {
    nextFrame: { segment: segment ?? 0, sequence: sequence ?? 0, chain: chain ?? 0 },
    content: {
      ...emptyContent(),
      start: markFromRow(start),
      hardState: hardStateFromRow(hardState),
      cluster: cluster === null ? null : (id64(cluster, 'head.cluster') as ClusterId),
      firstMembers: bootstrap === null ? null : configurationFromTuple(bootstrap).voters,
      stateDirectory: text(stateDirectory, 'head.stateDirectory'),
      first: count(last, 'head.last') + 1,
    },
    end: HEAD + length,
  };
}

const headCrc = (bytes: Buffer, length: number): number =>
  crc32c(bytes.subarray(HEAD, HEAD + length), crc32c(bytes.subarray(0, 16)));
