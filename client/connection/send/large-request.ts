/**
 * Sends a request that exceeds one NATS message or the flow-control window (uplink.ts). It takes three steps:
 *
 * 1. An *announcement* with the request's size goes to the request's subject.
 * 2. The member that gets it responds with a subject of its own, an *upload subject*.
 * 3. The body follows there in chunks ("pieces" on the wire). The member acknowledges each but the last, which gets the
 *    request's responses.
 *
 * NATS may not let a client reach that subject, and says so only after it has read a whole chunk, if at all. So until a
 * chunk has been acknowledged on this connection, one small *trial chunk* goes alone. That costs one round trip, once.
 */
import { isAnyError } from '../../../common/base/realms.js';
import { fromText } from '../../../common/base/bytes.js';
import { errors } from '../../../common/api/errors.js';
import {
  type ClientLink,
  LinkError,
  type LinkMessage,
  type LinkStream,
  type StreamHandlers,
} from '../../../transport/ports/link.js';
import { headerNames, messageBytes } from '../../../transport/wire/codec.js';
import { PIECE_BYTES_MIN, partsOf, pieceHeaders } from '../../../transport/wire/piece-headers.js';
import { bounds } from '../call.js';
import { type Uplink, Upload } from './uplink.js';

/** [safety] The announcement's only field. Without its header, a member rejects it, and does nothing. */
const ANNOUNCEMENT = fromText('{"in_pieces":true}');

/** The size of the first chunk, until one has been acknowledged on this connection. */
const TRIAL_CHUNK_BYTES = 1024;

export type Outgoing = Omit<LinkMessage, 'reply'>;

/** The member's rejection, or the link's error. */
type ChunkFailure = LinkMessage | Error;

/** The caller of `sendLarge`: a call's attempt (transmit.ts), or the opening of a watch stream. */
export interface Sender {
  /** The request's share of the window. Once it has ended, no more chunks are sent. */
  readonly upload: Upload;
  /** The response to an announcement that was sent ahead. */
  readonly announced?: Promise<LinkMessage> | undefined;
  /** The member has responded to the announcement or a chunk. */
  progressed?(): void;
  /** Sends the last chunk, or the whole request if chunks cannot be used. Settles when its responses have ended. */
  send(last: Outgoing): Promise<void>;
  /** Called before each chunk. False: the request is no longer wanted. */
  isWanted(): boolean;
  /** The member has rejected the announcement or a chunk. */
  rejected(response: LinkMessage): void;
}

/** The largest body that is sent whole. */
export const wholeBytes = (link: ClientLink): number => messageBytes(link.max_payload) - bounds.headers_bytes;

/** Asks for an upload subject for a request of up to `bytes`. */
export function announce(
  link: ClientLink,
  { subject, headers }: Outgoing,
  bytes: number,
  timeout_ms: number,
): Promise<LinkMessage> {
  const announced = new Map<string, string>([[headerNames.requestBytes, String(bytes)]]);
  const cluster = headers.get(headerNames.clusterId);
  if (cluster !== undefined) announced.set(headerNames.clusterId, cluster);
  return link.request(subject, ANNOUNCEMENT, announced, timeout_ms);
}

/**
 * Sends the request in chunks. If the member is of another cluster, or NATS denies its upload subject, a request that
 * fits goes whole. Rejects with a LinkError, as `sender.send` does.
 */
export async function sendLarge(
  link: ClientLink,
  request: Outgoing,
  timeout_ms: number,
  sender: Sender,
): Promise<void> {
  const { body } = request;
  const fitsWhole = (): boolean => body.length <= link.max_payload - bounds.headers_bytes;
  const response = await (sender.announced ?? announce(link, request, body.length, timeout_ms));
  if (sender.upload.isEnded) return;
  const uploadSubject = response.reply;
  if (!uploadSubject) {
    const rejection = response.headers.get(headerNames.error) ?? '';
    // Another cluster of the same name may always respond first. A whole request also waits for our cluster.
    const isOtherCluster = rejection === errors.ClusterIDMismatch.message;
    return isOtherCluster && fitsWhole() ? sender.send(request) : sender.rejected(response);
  }
  sender.progressed?.();
  try {
    await sendChunks(link, { ...request, subject: uploadSubject }, timeout_ms, sender);
  } catch (error) {
    // NATS permissions may allow the request's subject, but not the upload subject.
    const isDenied = error instanceof LinkError && error.reason === 'denied';
    if (!isDenied || !fitsWhole()) throw error;
    sender.upload.uplink.avoidChunks();
    await sender.send(request);
  }
}

/** [safety] Once the last chunk has left, only its own failure counts: the request may have been applied. */
async function sendChunks(link: ClientLink, request: Outgoing, timeout_ms: number, sender: Sender): Promise<void> {
  const { subject } = request;
  const { upload } = sender;
  const { uplink } = upload;
  if (!link.connected || wholeBytes(link) <= 0) throw new LinkError('disconnected', 'not connected to a NATS server');
  const chunks = cutIntoChunks(request.body, link, uplink);
  const failures: ChunkFailure[] = [];
  const isStopped = (): boolean => failures.length > 0 || upload.isEnded;
  for (const [index, body] of chunks.entries()) {
    while (!isStopped() && !maySendChunk(uplink, index)) await uplink.changed();
    if (isStopped()) break;
    if (!sender.isWanted()) return;
    const headers = pieceHeaders(index + 1, chunks.length, body);
    const isLast = index === chunks.length - 1;
    if (isLast) return sender.send({ subject, body, headers: new Map([...request.headers, ...headers]) });
    // Not awaited: as many chunks are under way as the window allows.
    void sendChunk(link, { subject, body, headers }, timeout_ms, sender, (failure) => failures.push(failure));
  }
  // The upload has stopped early. A leaf node or an import may not pass on the messages to upload subjects.
  if (!uplink.hasDeliveredChunk) uplink.avoidChunks();
  const [failure] = failures;
  if (isAnyError(failure)) throw failure;
  if (failure !== undefined) sender.rejected(failure);
}

/** A chunk waits for space in the window, and for the acknowledgement of a trial chunk before it. */
function maySendChunk(uplink: Uplink, index: number): boolean {
  return uplink.window.isOpen && (index === 0 || uplink.hasDeliveredChunk);
}

/** Sends a chunk other than the last. Its outcome, good or bad, wakes the loop in `sendChunks` through the uplink. */
async function sendChunk(
  link: ClientLink,
  { subject, body, headers }: Outgoing,
  timeout_ms: number,
  sender: Sender,
  onFailure: (failure: ChunkFailure) => void,
): Promise<void> {
  const { upload } = sender;
  const { uplink } = upload;
  // The trial chunk is too small to count against the window, or to show what the network carries.
  const isTrial = !uplink.hasDeliveredChunk;
  const flight = isTrial ? undefined : upload.sent(body.length);
  const response = await link.request(subject, body, headers, timeout_ms).catch((error: Error) => error);
  if (isAnyError(response) || response.headers.has(headerNames.error)) {
    onFailure(response);
    return uplink.notify();
  }
  uplink.noteChunkDelivered();
  if (flight === undefined) uplink.notify();
  else upload.acknowledged(flight);
  if (!upload.isEnded) sender.progressed?.();
}

function cutIntoChunks(body: Uint8Array, link: ClientLink, uplink: Uplink): readonly Uint8Array[] {
  const chunk_bytes = Math.min(wholeBytes(link), Math.max(PIECE_BYTES_MIN, uplink.window.chunk_bytes));
  if (uplink.hasDeliveredChunk) return partsOf(body, chunk_bytes);
  const trial_bytes = Math.min(TRIAL_CHUNK_BYTES, chunk_bytes);
  return [body.subarray(0, trial_bytes), ...partsOf(body.subarray(trial_bytes), chunk_bytes)];
}

/** Like `link.stream`, for an opening request of any size. */
export function openStream(
  { link, uplink }: { readonly link: ClientLink; readonly uplink: Uplink },
  request: Outgoing,
  timeout_ms: number,
  handlers: StreamHandlers,
): LinkStream {
  if (request.body.length <= wholeBytes(link))
    return link.stream(request.subject, request.body, request.headers, handlers);
  let stream: LinkStream | undefined;
  let isOpen = true;
  const upload = new Upload(uplink);
  const message = (received: LinkMessage): void => {
    upload.end();
    if (isOpen) handlers.message(received);
  };
  // A stream has no last response, so this promise only rejects: when the link ends the stream.
  const send = ({ subject, body, headers }: Outgoing): Promise<void> =>
    new Promise((_, ended) => {
      if (isOpen) stream = link.stream(subject, body, headers, { message, ended });
    });
  const fail = (error: unknown): void => {
    upload.end();
    if (isOpen) handlers.ended(error as LinkError);
  };
  sendLarge(link, request, timeout_ms, { upload, send, rejected: message, isWanted: () => isOpen }).catch(fail);
  return {
    close: () => {
      isOpen = false;
      upload.end();
      stream?.close();
    },
  };
}
