/** The reader's side of the snapshot operations, shared by the client and the etcd API. */
import { QuorateError } from '../api/errors.js';
import type { Clock } from '../base/clock.js';
import { limits } from '../limits.js';
import { FlowWindow } from '../network/flow-window.js';
import { RoundTrip } from '../network/round-trip.js';
import type { Operation, RequestBody, ResultBody } from './registry.js';

type Part = ResultBody<'snapshot.read'>;
type Begun = ResultBody<'snapshot.begin'>;

/** Sends a request to `member`, or to any member. It retries as usual, and rejects with a QuorateError. */
export type SendRequest = <Op extends Operation>(
  op: Op,
  body: RequestBody<Op>,
  member: string | undefined,
) => Promise<ResultBody<Op>>;

export interface DownloadOptions {
  readonly clock: Clock;
  readonly serializable: boolean;
  /** Undefined: any member, preferably a follower that is not in `avoid`. */
  readonly member: string | undefined;
  readonly avoid?: readonly string[] | undefined;
  /** Called when the member is chosen, and then several times a second until the file is ready. */
  readonly progress?: (member: string, progress: Pick<Part, 'phase' | 'done_bytes' | 'total_bytes'>) => void;
}

export interface Download {
  readonly member: string;
  readonly file: NonNullable<Part['file']>;
  /** The file's bytes in order. The download ends with the iteration. */
  readonly chunks: () => AsyncGenerator<Uint8Array, void>;
  /** Lets the member drop the file. Never rejects: the member also drops it by itself. */
  readonly end: () => Promise<void>;
}

/** etcd's size of a blob. Each chunk is a multiple of it. */
export const BLOB_BYTES = 32 * 1024;
/** Chunks that are requested and not yet consumed. A member limits its reads, so only a long path gets more. */
const CHUNKS_AHEAD = { min: 4, max: 16 };
/** At a member's highest rate, a full chunk leaves this often. */
const CHUNK_MS = (1_000 * limits.backup_read_bytes_max) / limits.backup_bytes_per_second_max;
/** NATS picks a member at random, so a follower of three members is missed once in 3^6 times. */
const DRAWS_MAX = 6;

/** Resolves when the member has written the file. */
export async function openDownload(send: SendRequest, options: DownloadOptions): Promise<Download> {
  const begun = await beginAtBestMember(send, options);
  const { id, member } = begun;
  let ending: Promise<void> | undefined;
  const end = (): Promise<void> => {
    ending ??= endQuietly(send, begun);
    return ending;
  };
  const read = (offset: number, limit: number): Promise<Part> => send('snapshot.read', { id, offset, limit }, member);
  try {
    options.progress?.(member, { phase: 'waiting', done_bytes: 0, total_bytes: 0 });
    for (;;) {
      // The member holds back its answer for a while if the file is not ready.
      const { file, ...progress } = await read(0, 1);
      if (file !== null)
        return { member, file, end, chunks: () => readChunks(options.clock, read, file.size_bytes, end) };
      options.progress?.(member, progress);
    }
  } catch (error) {
    await end();
    throw error;
  }
}

/** The cluster's subject reaches only members that run and know a leader. */
async function beginAtBestMember(send: SendRequest, options: DownloadOptions): Promise<Begun> {
  const { serializable, member, avoid = [] } = options;
  const begin = (): Promise<Begun> => send('snapshot.begin', { serializable }, member);
  const cost = (begun: Begun): number => (avoid.includes(begun.member) ? 2 : Number(begun.is_leader));
  let best = await begin();
  for (let draws = 1; member === undefined && cost(best) > 0 && draws < DRAWS_MAX; draws++) {
    const next = await begin().catch(() => null);
    if (next === null) break;
    const isBetter = cost(next) < cost(best);
    const dropped = isBetter ? best : next;
    if (isBetter) best = next;
    await endQuietly(send, dropped);
  }
  return best;
}

async function endQuietly(send: SendRequest, { id, member }: Begun): Promise<void> {
  await send('snapshot.end', { id }, member).catch(() => undefined);
}

async function* readChunks(
  clock: Clock,
  read: (offset: number, limit: number) => Promise<Part>,
  size_bytes: number,
  end: () => Promise<void>,
): AsyncGenerator<Uint8Array, void> {
  const roundTrip = new RoundTrip(clock);
  const window = new FlowWindow(clock, roundTrip);
  const readExactly = async (offset: number, length: number): Promise<Uint8Array> => {
    const flight = window.sent(length);
    const { data } = await read(offset, length);
    window.acknowledged(flight);
    if (data.length === length) return data;
    throw new QuorateError(
      'DataLoss',
      `quorate: expected ${length} snapshot bytes at offset ${offset}, got ${data.length}`,
    );
  };
  const inFlight: Promise<Uint8Array>[] = [];
  try {
    for (let offset = 0; ;) {
      const ahead_max = Math.min(CHUNKS_AHEAD.max, CHUNKS_AHEAD.min + Math.floor(roundTrip.least_ms / CHUNK_MS));
      while (offset < size_bytes && inFlight.length < ahead_max && window.isOpen) {
        const blobs = Math.ceil(window.chunk_bytes / BLOB_BYTES);
        const length = Math.min(blobs * BLOB_BYTES, limits.backup_read_bytes_max, size_bytes - offset);
        const chunk = readExactly(offset, length);
        offset += length;
        // Its error is thrown when its turn comes, if it does.
        chunk.catch(() => undefined);
        inFlight.push(chunk);
      }
      const next = inFlight.shift();
      if (next === undefined) return;
      yield await next;
    }
  } finally {
    await end();
  }
}

/** The timeout of requests that a download can do without, so that a member that is down does not hold it up. */
export const OPTIONAL_MS = 1_000;
export const isOptional = (op: string): boolean => op === 'snapshot.end';
