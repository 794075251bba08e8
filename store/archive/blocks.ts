/**
 * An archive file is a series of blocks. Each is a frame of log/log-frames.ts whose segment is the format, and whose
 * sequence is its offset in the file. Blocks are not chained, so a reader can begin anywhere and pass a damaged one.
 *
 *     payload   head, as JSON | for each part: revision, time, flags, user, from, count | body, deflated
 *     body      for each part: number of leases, each with id and TTL | its records
 *
 * Numbers are varints. A part's revision and time count from those of the head.
 *
 * A *record* is one change of a key, and a *part* is the records of one revision that lie in one block. A part is
 * *late* if its time is only an upper bound.
 */
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { hex16 } from '../../common/base/bytes.js';
import { invariant } from '../../common/base/invariant.js';
import type { ClusterId } from '../../common/raft-types.js';
import { sliceSizes } from '../../common/slice-sizes.js';
import { FRAME_HEAD, sealFrame } from '../log/log-frames.js';
import { BytesReader, makeWriter } from '../rows/varint.js';
import type { ArchivedRevision, AuthChange, Stamp, UnwrittenRevision } from './types.js';

export const ARCHIVE_FORMAT = 1;
/** The flags of a part. */
const LATE = 1;
const CONTINUED = 2;

/** The records of one revision that lie in one block. */
interface Part extends Stamp {
  /** How many of the revision's records lie in earlier blocks. */
  readonly from: number;
  readonly count: number;
  /** The next block has more records of this revision. */
  readonly continued: boolean;
}

interface Head {
  readonly cluster: string;
  /** The first revision and the earliest time of the block's parts. */
  readonly revision: number;
  readonly time_ms: number;
  /** The number of parts. */
  readonly parts: number;
  /** A part names its user by the position in this list, counted from 1. 0 means no user. */
  readonly users: readonly string[];
  readonly auth: readonly AuthChange[];
}

export interface Block extends Pick<Head, 'cluster' | 'auth'> {
  readonly parts: readonly Part[];
  readonly body: Uint8Array;
}
type Content = Pick<ArchivedRevision, 'records' | 'leases'>;
const NO_CONTENT: Content = { records: [], leases: [] };

/** Encodes the blocks of one new file. The caller must write all of them, in order. */
export class BlockEncoder {
  readonly #writer = makeWriter();
  #offset = 0;
  #lastRevision = 0;

  constructor(private readonly cluster: ClusterId) {}

  *encode(revisions: Iterable<UnwrittenRevision>, auth: readonly AuthChange[] = []): Generator<Buffer> {
    let parts: Part[] = [];
    for (const { revision, time_ms, late, user, records, leases } of revisions) {
      invariant(revision > this.#lastRevision, 'the revisions of an archive file ascend', { revision });
      this.#lastRevision = revision;
      let from = 0;
      do {
        const count = this.#writeContent(from === 0 ? leases : [], records, from);
        const continued = from + count < records.length;
        parts.push({ revision, time_ms: Math.floor(time_ms), late, user, from, count, continued });
        if (this.#writer.length >= sliceSizes.archive_block_bytes) {
          yield this.#seal(parts, []);
          parts = [];
        }
        from += count;
      } while (from < records.length);
    }
    if (parts.length > 0 || auth.length > 0) yield this.#seal(parts, auth);
  }

  /** Adds one part to the body: the records from `from` on, until the body is full. Returns their number. */
  #writeContent(leases: Content['leases'], records: UnwrittenRevision['records'], from: number): number {
    const body = this.#writer;
    body.number(leases.length);
    for (const { id, ttl } of leases) {
      body.latin1(String(id));
      body.number(ttl);
    }
    let next = from;
    while (next < records.length && (next === from || body.length < sliceSizes.archive_block_bytes)) {
      body.bytes(records.at(next) as Uint8Array);
      next++;
    }
    return next - from;
  }

  /** Makes a block of the body that was written so far. */
  #seal(parts: readonly Part[], auth: readonly AuthChange[]): Buffer {
    const writer = this.#writer;
    const body = deflateRawSync(writer.takeView(), { level: 1 });
    const head: Head = {
      cluster: hex16(this.cluster),
      revision: parts[0]?.revision ?? 0,
      time_ms: parts.reduce((least, part) => Math.min(least, part.time_ms), parts[0]?.time_ms ?? 0),
      parts: parts.length,
      users: [...new Set(parts.map(({ user }) => user))].filter((user) => user !== undefined),
      auth,
    };
    writer.bytes(Buffer.from(JSON.stringify(head)));
    for (const part of parts) {
      writer.number(part.revision - head.revision);
      writer.number(part.time_ms - head.time_ms);
      writer.number((part.late ? LATE : 0) | (part.continued ? CONTINUED : 0));
      writer.number(part.user === undefined ? 0 : head.users.indexOf(part.user) + 1);
      writer.number(part.from);
      writer.number(part.count);
    }
    const bytes = Buffer.concat([Buffer.alloc(FRAME_HEAD), writer.takeView(), body]);
    sealFrame(bytes, { segment: ARCHIVE_FORMAT, sequence: this.#offset, chain: 0 });
    this.#offset += bytes.length;
    return bytes;
  }
}

/** Decodes the head and the parts. The body stays deflated. */
export function decodeBlock(payload: Uint8Array): Block {
  const reader = new BytesReader(payload);
  const head = JSON.parse(Buffer.from(reader.bytes()).toString()) as Head;
  const users = [undefined, ...head.users];
  const parts: Part[] = [];
  while (parts.length < head.parts) {
    const revision = head.revision + reader.number();
    const time_ms = head.time_ms + reader.number();
    const flags = reader.number();
    const user = users[reader.number()];
    const from = reader.number();
    const count = reader.number();
    const late = (flags & LATE) !== 0;
    const continued = (flags & CONTINUED) !== 0;
    parts.push({ revision, time_ms, late, continued, user, from, count });
  }
  return { cluster: head.cluster, auth: head.auth, parts, body: payload.subarray(reader.at) };
}

function readContent(body: BytesReader, count: number): Content {
  const leases = [];
  const records = [];
  const lease_count = body.number();
  while (leases.length < lease_count) {
    const id = BigInt(body.latin1());
    const ttl = body.number();
    leases.push({ id, ttl });
  }
  while (records.length < count) records.push(body.bytes());
  return { records, leases };
}

/** Joins the parts of one file's blocks. [safety] A revision that lacks a part is left out. */
export class PartJoiner {
  /** The revision that is being joined, the number of its records so far, and its parts. */
  #revision = 0;
  #count = 0;
  #contents: Content[] = [];

  /** Without `inflate`, the revisions have no records and no leases. */
  constructor(private readonly inflate: boolean) {}

  /** The revisions that end in this block. */
  add(block: Block): ArchivedRevision[] {
    const body = this.inflate ? new BytesReader(inflateRawSync(block.body)) : undefined;
    const whole: ArchivedRevision[] = [];
    for (const { revision, time_ms, late, user, from, count, continued } of block.parts) {
      const content = body === undefined ? NO_CONTENT : readContent(body, count);
      const followsLastPart = revision === this.#revision && from === this.#count;
      if (from > 0 && !followsLastPart) continue;
      if (from === 0) this.#contents = [];
      this.#contents.push(content);
      this.#revision = revision;
      this.#count = from + count;
      if (continued) continue;
      const records = from === 0 ? content.records : this.#contents.flatMap((each) => each.records);
      whole.push({ revision, time_ms, late, user, records, leases: (this.#contents[0] as Content).leases });
    }
    return whole;
  }
}
