/**
 * Sends a request that exceeds one message or the window. An announcement goes to the request's subject. The member
 * that gets it responds with a subject of its own, a *session*, and the request follows there in chunks ("pieces" on
 * the wire).
 *
 * NATS may not let a client reach sessions, and says so only after it has read a whole chunk, if at all. So until a
 * session has acknowledged a chunk on this connection, one small chunk goes alone. That costs one round trip, once.
 */
import { isAnyError } from '../../../common/base/realms.js';
import { fromText } from '../../../common/base/bytes.js';
import { detailedError, errors, QuorateError } from '../../../common/api/errors.js';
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

/** [safety] A member of a version without chunks rejects the unknown field, and does nothing. */
const UNKNOWN_FIELD = 'in_pieces';
const ANNOUNCEMENT = fromText(`{"${UNKNOWN_FIELD}":true}`);

/** The size of the first chunk, until a session has acknowledged one on this connection. */
const TRIAL_CHUNK_BYTES = 1024;

export type Outgoing = Omit<LinkMessage, 'reply'>;

export interface Sender {
  readonly upload: Upload;
  /** The response to an announcement that was sent ahead. */
  readonly announced?: Promise<LinkMessage> | undefined;
  /** The member has responded to the announcement or a chunk. */
  progressed?(): void;
  /** Sends the message to which the responses come. Settles when they have ended. */
  send(last: Outgoing): Promise<void>;
  /** Called before each chunk. False: the request is no longer wanted. */
  isWanted(): boolean;
  /** The member has rejected the announcement or a chunk. */
  rejected(response: LinkMessage): void;
}

/** The largest body that is sent whole. */
export const wholeBytes = (link: ClientLink): number => messageBytes(link.max_payload) - bounds.headers_bytes;

/** Asks for a session that takes a request of up to `bytes`. */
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

/** Rejects with a LinkError, as `send` does. */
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
  const session = response.reply;
  if (!session) {
    const rejection = response.headers.get(headerNames.error) ?? '';
    const isOldMember = rejection.includes(UNKNOWN_FIELD);
    // Another cluster of the same name may always be the first to respond.
    if ((isOldMember || rejection === errors.ClusterIDMismatch.message) && fitsWhole()) return sender.send(request);
    if (!isOldMember) return sender.rejected(response);
    const cause = aboveMaxPayload(link, body.length);
    throw new LinkError('tooLarge', cause.message, { cause });
  }
  sender.progressed?.();
  try {
    await sendChunks(link, { ...request, subject: session }, timeout_ms, sender);
  } catch (error) {
    // A NATS user may be allowed the request and no sessions.
    if (!(error instanceof LinkError && error.reason === 'denied' && fitsWhole())) throw error;
    sender.upload.uplink.avoidSessions();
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
  const failures: (LinkMessage | Error)[] = [];
  const sendChunk = async (body: Uint8Array, headers: Outgoing['headers']): Promise<void> => {
    // The trial chunk is too small to count against the window, or to show what the link carries.
    const flight = uplink.hasReachedSession ? upload.sent(body.length) : undefined;
    const response = await link.request(subject, body, headers, timeout_ms).catch((error: Error) => error);
    if (isAnyError(response) || response.headers.has(headerNames.error)) {
      failures.push(response);
      return uplink.notify();
    }
    uplink.noteSessionReached();
    if (flight === undefined) uplink.notify();
    else upload.acknowledged(flight);
    if (!upload.isEnded) sender.progressed?.();
  };
  const isStopped = (): boolean => failures.length > 0 || upload.isEnded;
  for (const [index, body] of chunks.entries()) {
    const isLast = index === chunks.length - 1;
    const awaitsSession = (): boolean => index > 0 && !uplink.hasReachedSession;
    while (!isStopped() && (!uplink.window.isOpen || awaitsSession())) await uplink.changed();
    if (isStopped()) break;
    if (!sender.isWanted()) return;
    const headers = pieceHeaders(index + 1, chunks.length, body);
    if (isLast) return sender.send({ subject, body, headers: new Map([...request.headers, ...headers]) });
    void sendChunk(body, headers);
  }
  // A leaf node or an import may not pass on the messages to sessions.
  if (!uplink.hasReachedSession) uplink.avoidSessions();
  const [failure] = failures;
  if (isAnyError(failure)) throw failure;
  if (failure !== undefined) sender.rejected(failure);
}

function cutIntoChunks(body: Uint8Array, link: ClientLink, uplink: Uplink): readonly Uint8Array[] {
  const chunk_bytes = Math.min(wholeBytes(link), Math.max(PIECE_BYTES_MIN, uplink.window.chunk_bytes));
  if (uplink.hasReachedSession) return partsOf(body, chunk_bytes);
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
  const send = ({ subject, body, headers }: Outgoing): Promise<void> =>
    new Promise((_, ended) => {
      if (isOpen) stream = link.stream(subject, body, headers, { message, ended });
    });
  sendLarge(link, request, timeout_ms, { upload, send, rejected: message, isWanted: () => isOpen }).catch(
    (error: unknown) => {
      upload.end();
      if (isOpen) handlers.ended(error as LinkError);
    },
  );
  return {
    close: () => {
      isOpen = false;
      upload.end();
      stream?.close();
    },
  };
}

/** The caller's error, if `sendLarge` has found no way to send the request. */
export const rejectionIn = (error: unknown): QuorateError | undefined =>
  error instanceof LinkError && error.cause instanceof QuorateError ? error.cause : undefined;

const aboveMaxPayload = (link: ClientLink, bytes: number): QuorateError =>
  detailedError(
    'RequestTooLarge',
    `it has ${bytes} bytes, the NATS server's max_payload is ${link.max_payload}, and the member is too old ` +
      'to accept a request in pieces',
  );
