/** Sends a request that is too large for one message: an announcement, then pieces to the member that answers. */
import { fromText } from '../../common/base/bytes.js';
import { detailedError, QuorateError } from '../../common/api/errors.js';
import {
  type ClientLink,
  LinkError,
  type LinkMessage,
  type LinkStream,
  type StreamHandlers,
} from '../../transport/ports/link.js';
import { headerNames, messageBytes } from '../../transport/wire/codec.js';
import { partsOf, pieceHeaders } from '../../transport/wire/piece-headers.js';
import { bounds } from './state.js';

/** [safety] A member of a version without pieces refuses the unknown field, and does nothing. */
const UNKNOWN_FIELD = 'in_pieces';
const ANNOUNCEMENT = fromText(`{"${UNKNOWN_FIELD}":true}`);

/** NATS closes the connection of a member for which too much is pending, so pieces go no faster than it reads. */
const UNCONFIRMED_BYTES_MAX = 2 * 1024 * 1024;

export type Outgoing = Omit<LinkMessage, 'reply'>;

export interface Sender {
  /** Sends the message to which the answers come. Settles when they have ended. */
  send(last: Outgoing): Promise<void>;
  /** Called before each piece. False: the request is no longer wanted. */
  goesOn(): boolean;
  /** The member has refused the announcement or a piece. */
  refused(answer: LinkMessage): void;
}

/** The largest body that is sent whole. */
export const wholeBytes = (link: ClientLink): number => messageBytes(link.max_payload) - bounds.headers_bytes;

/** Rejects with a LinkError, as `send` does. */
export async function sendLarge(
  link: ClientLink,
  request: Outgoing,
  timeout_ms: number,
  sender: Sender,
): Promise<void> {
  const { subject, body, headers } = request;
  const fitsWhole = (): boolean => body.length <= link.max_payload - bounds.headers_bytes;
  const announced = new Map<string, string>([[headerNames.requestBytes, String(body.length)]]);
  const cluster = headers.get(headerNames.clusterId);
  if (cluster !== undefined) announced.set(headerNames.clusterId, cluster);
  const answer = await link.request(subject, ANNOUNCEMENT, announced, timeout_ms);
  const session = answer.reply;
  if (!session) {
    if (answer.headers.get(headerNames.error)?.includes(UNKNOWN_FIELD) !== true) return sender.refused(answer);
    if (fitsWhole()) return sender.send(request);
    const cause = aboveMaxPayload(link, body.length);
    throw new LinkError('tooLarge', cause.message, { cause });
  }
  try {
    await sendPieces(link, { ...request, subject: session }, timeout_ms, sender);
  } catch (error) {
    // A NATS user may be allowed the request and no sessions.
    if (!(error instanceof LinkError && error.reason === 'denied' && fitsWhole())) throw error;
    await sender.send(request);
  }
}

async function sendPieces(link: ClientLink, request: Outgoing, timeout_ms: number, sender: Sender): Promise<void> {
  const { subject } = request;
  if (!link.connected || wholeBytes(link) <= 0) throw new LinkError('disconnected', 'not connected to a NATS server');
  const parts = partsOf(request.body, wholeBytes(link));
  let unconfirmed_bytes = 0;
  for (const [index, body] of parts.entries()) {
    if (!sender.goesOn()) return;
    const headers = pieceHeaders(index + 1, parts.length, body);
    if (index === parts.length - 1)
      return sender.send({ subject, body, headers: new Map([...request.headers, ...headers]) });
    unconfirmed_bytes += body.length;
    if (unconfirmed_bytes < UNCONFIRMED_BYTES_MAX) link.publish(subject, body, headers);
    else {
      const answer = await link.request(subject, body, headers, timeout_ms);
      if (answer.headers.has(headerNames.error)) return sender.refused(answer);
      unconfirmed_bytes = 0;
    }
  }
}

/** Like `link.stream`, for an opening request of any size. */
export function openStream(link: ClientLink, request: Outgoing, timeout_ms: number, to: StreamHandlers): LinkStream {
  if (request.body.length <= wholeBytes(link)) return link.stream(request.subject, request.body, request.headers, to);
  let stream: LinkStream | undefined;
  let isOpen = true;
  const message = (received: LinkMessage): void => {
    if (isOpen) to.message(received);
  };
  const send = ({ subject, body, headers }: Outgoing): Promise<void> =>
    new Promise((_, ended) => {
      if (isOpen) stream = link.stream(subject, body, headers, { message, ended });
    });
  sendLarge(link, request, timeout_ms, { send, refused: message, goesOn: () => isOpen }).catch((error: unknown) => {
    if (isOpen) to.ended(error as LinkError);
  });
  return {
    close: () => {
      isOpen = false;
      stream?.close();
    },
  };
}

/** The caller's error, if `sendLarge` has found no way to send the request. */
export const refusalIn = (error: unknown): QuorateError | undefined =>
  error instanceof LinkError && error.cause instanceof QuorateError ? error.cause : undefined;

const aboveMaxPayload = (link: ClientLink, bytes: number): QuorateError =>
  detailedError(
    'RequestTooLarge',
    `it has ${bytes} bytes, the NATS server's max_payload is ${link.max_payload}, and the member is too old ` +
      'to accept a request in pieces',
  );
