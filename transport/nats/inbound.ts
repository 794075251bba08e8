/**
 * Receives the NATS messages of clients at a member or a replica. It finds out from the subject what a message is,
 * checks that its reply subject is safe to publish to, and passes it on with a function that replies.
 *
 * A message is a request to an *endpoint* (the subject of one operation), a service discovery request, or a message to
 * a *session*: the secret subject of a request that is still open, such as a watch. A *root* is the beginning of these
 * subjects: the cluster's name, or a prefix of one NATS user, which then shows who sent the message. A request is
 * *imported* if it came from another NATS account.
 */
import { randomBytes } from 'node:crypto';
import { headers as natsHeaders, type Msg, type NatsConnection, nuid } from 'nats';
import { EMPTY, fromText, plainBytes } from '../../common/base/bytes.js';
import type { Clock } from '../../common/base/clock.js';
import { badRequest, QuorateError } from '../../common/api/errors.js';
import { ANONYMOUS, type Principal, userBy } from '../../common/api/principal.js';
import type { RequestQueue } from '../../common/overload/request-queue.js';
import { failure } from '../client-api/failure.js';
import type { HelpAllowance } from '../client-api/help-allowance.js';
import { helpText } from '../client-api/help.js';
import { RequestHandler } from '../client-api/request-handler.js';
import { replyError } from '../client-api/responses.js';
import { discoveryAnswer, type Service } from '../client-api/service-discovery.js';
import type { RequestHandlerOptions, SessionMessage } from '../client-api/types.js';
import { unknownOperation } from '../client-api/unknown-operation.js';
import type { ClientApiHandlers } from '../ports/client-api.js';
import type { Self } from '../ports/peers.js';
import {
  clusterSubject,
  type Endpoint,
  isDiscoveryInbox,
  isInboxOfOtherCluster,
  isImported,
  isNatsUserName,
  MEMBER_ENDPOINTS,
  SHARED_FOR_USERS,
  splitUserSubject,
  takesAnswers,
  userInbox,
  userRoot,
  watchSubject,
  withoutCluster,
} from '../subjects.js';
import { encodingOf, headerNames, messageBytes } from '../wire/codec.js';
import { pieceNumbering } from '../wire/piece-headers.js';
import type { ControlLine } from './control-line.js';
import type { CredentialsCheck } from './credentials-check.js';
import { encodedHeaders, headerReader, toNatsHeaders } from './headers.js';
import { isNoResponders, NO_RESPONDERS } from './messages.js';
import type { NodeConnection } from './connection/node-connection.js';

/** A member or a replica. */
export interface NatsResponder {
  readonly self: Pick<Self, 'cluster_name'>;
  readonly sessionSubject: (root: string, session: string) => string;
  readonly handlers: ClientApiHandlers;
  readonly handler: RequestHandler;
  readonly link: NodeConnection;
  readonly line: ControlLine;
  readonly clock: Clock;
  readonly queue: RequestQueue;
  /** Requests that were dropped for their reply subject. */
  misdirected: number;
}

export interface Receiver extends NatsResponder {
  readonly self: Self;
  readonly credentials: CredentialsCheck;
  readonly helpAllowance: HelpAllowance;
}

type Served = Pick<Service, 'endpoints'> & { readonly plan: Pick<Service['plan'], 'term'> };

/** A placeholder with the length of a session name. */
const SESSION_NAME = 'x'.repeat(24);
/** The server remembers each reply subject that crosses an import for minutes, so we send one only this often. */
const IMPORTED_REPLY_EVERY_MS = 1_000;

/** Where an incoming message is addressed, and its sender if the subject proves it. */
interface Target {
  /** The subject under the cluster's name, even if the message arrived under a user's root. */
  readonly subject: string;
  /** The prefix of its session subjects. */
  readonly root: string;
  readonly sender?: Principal;
}

/** Completes the parts of a member or a replica with the request handler that answers over their link. */
export function withHandler<Parts extends Omit<NatsResponder, 'handler' | 'misdirected'>>(
  parts: Parts,
  bounds: Pick<RequestHandlerOptions, 'request_bytes_max' | 'budgets' | 'isMemoryScarce'>,
): Parts & NatsResponder {
  const { self, handlers, clock, queue, link, line, sessionSubject } = parts;
  const handler = new RequestHandler({
    ...bounds,
    handlers,
    clock,
    queue,
    // Cryptographically random: knowing the name is enough to control the session.
    sessionName: () => randomBytes(SESSION_NAME.length / 2).toString('hex'),
    probeUnused: (session) => {
      const subject = `${line.prefix}x`;
      const reply = sessionSubject(self.cluster_name, session);
      return !line.isDenied && line.fits(subject, reply) && link.publish(subject, EMPTY, { reply });
    },
    serverId: () => link.nats?.info?.server_id,
    maxPayload: () => link.max_payload,
    unsentBytes: () => link.unsent_bytes,
  });
  return { ...parts, handler, misdirected: 0 };
}

/** Handles a message for `service`. A message that arrives through a wildcard may match no endpoint. */
export function receiveAtService(receiver: Receiver, service: Service, message: Msg): void {
  const { self } = receiver;
  const asUser = splitUserSubject(message.subject);
  const subject = asUser?.subject ?? message.subject;
  // The leader's wildcards cover some subjects of all members, whose queue group receives the request too.
  const shared = asUser === null ? MEMBER_ENDPOINTS : SHARED_FOR_USERS;
  if (service.plan.term !== null && !service.endpoints.has(subject) && endpointAt(self, subject, shared)) return;
  const isAdmitted = admitReply(receiver, message);
  if (!isAdmitted) return;
  // Besides `CLUSTER.help`, the wildcards bring `CLUSTER.member.NAME.help` and guesses such as `CLUSTER.kv.help`.
  if (subject.endsWith('.help')) return answerHelp(receiver, message);
  if (asUser === null) serve(receiver, service, message, { subject, root: self.cluster_name });
  else receiveFromUser(receiver, service, message, asUser.user, subject);
}

function answerHelp(receiver: Receiver, message: Msg): void {
  paceReading(receiver, message);
  const { reply = '' } = message;
  if (reply === '') return;
  const isAllowed = receiver.helpAllowance.take();
  if (!isAllowed) return;
  const request = toSessionMessage(receiver, message, receiver.self.cluster_name);
  const help = helpText(receiver.self, request.body);
  if (typeof help === 'string') request.reply(fromText(help), new Map());
  else replyError(request, help, 'json');
}

/** A replica has no terms, and no subjects for NATS users. */
export function receiveAtReplica(replica: NatsResponder, endpoints: Service['endpoints'], message: Msg): void {
  const target = { subject: message.subject, root: replica.self.cluster_name };
  const isAdmitted = admitReply(replica, message);
  if (isAdmitted) serve(replica, { plan: { term: null }, endpoints }, message, target);
}

const endpointAt = (
  { cluster_name }: NatsResponder['self'],
  subject: string,
  endpoints: readonly Endpoint[],
): Endpoint | undefined => endpoints.find((endpoint) => clusterSubject(cluster_name, endpoint) === subject);

/**
 * [safety] The subject alone does not show who sent a message: another service can be made to send its answer to any
 * subject. Such an answer has no reply subject in the user's inbox. A session is protected by its secret name.
 */
function receiveFromUser(receiver: Receiver, service: Service, message: Msg, user: string, subject: string): void {
  const { cluster_name, member } = receiver.self;
  const root = userRoot(cluster_name, user);
  const refuse = (error: QuorateError): void =>
    replyError(toSessionMessage(receiver, message, root), error, encodingOf(message.data));
  if (!isNatsUserName(user)) return refuse(badRequest('the user in the subject must be a name without wildcards'));
  const isSession = !service.endpoints.has(subject) && subject.startsWith(watchSubject(cluster_name, member.name, ''));
  if (isSession) return serve(receiver, service, message, { subject, root });
  if (message.reply?.startsWith(`${userInbox(user)}.`) !== true) {
    const text = `the reply subject of this user's requests must begin with "${userInbox(user)}.": set an inbox prefix`;
    return refuse(badRequest(text));
  }
  receiver.credentials.whenKnown((isGuarded) => {
    if (isGuarded === null)
      return refuse(new QuorateError('Unavailable', 'quorate: cannot check whether NATS requires a login; retry'));
    serve(receiver, service, message, { subject, root, sender: isGuarded ? userBy('nats', user) : ANONYMOUS });
  });
}

/** Otherwise one turn of the event loop could read megabytes of small messages. */
function paceReading({ queue, link }: NatsResponder, message: Msg): void {
  if (!queue.mayRead(message.data.length)) link.connection.pauseReading();
}

function serve(receiver: NatsResponder, { plan, endpoints }: Served, message: Msg, target: Target): void {
  const { self, handler, line, sessionSubject } = receiver;
  paceReading(receiver, message);
  const { subject, root, sender } = target;
  const { reply = '' } = message;
  const request = toSessionMessage(receiver, message, root);
  const served = endpoints.get(subject);
  if (served === undefined) {
    const sessions = sessionSubject(self.cluster_name, '');
    const isSession = subject.startsWith(sessions) && subject.length === sessions.length + SESSION_NAME.length;
    if (isSession) return handler.receiveAtSession(subject.slice(sessions.length), request);
    // For NATS users, the leader serves most of the members' endpoints. See SHARED_FOR_USERS.
    const endpoint = plan.term === null ? undefined : endpointAt(self, subject, MEMBER_ENDPOINTS);
    if (endpoint !== undefined) return handler.receive({ endpoint, term: null, sender, ...request });
    return answerUnserved(receiver, message, target);
  }
  const { endpoint, tally } = served;
  // A stream ends when its session gets "no responders", so its messages need the session as their reply subject.
  const isStream = endpoint === 'watch.create' || endpoint === 'inspect.start';
  if (isStream && !line.fits(reply, sessionSubject(root, SESSION_NAME))) {
    const text = `a reply subject of ${reply.length} characters is too long for a stream: with the session subject,`;
    const error = badRequest(`${text} a NATS protocol line would exceed ${line.bytes_max} bytes (max_control_line)`);
    return replyError(request, error, encodingOf(request.body));
  }
  // A stream stays open when the node moves to another NATS server, so it must reply on the current connection.
  const replying = isStream ? replyingTo(receiver, reply, root) : request.reply;
  handler.receive({ endpoint, term: plan.term, tally, sender, ...request, reply: replying });
}

/** Answers a request that matched a wildcard, but no endpoint. */
function answerUnserved(receiver: NatsResponder, message: Msg, { subject, root }: Target): void {
  const { reply = '' } = message;
  if (reply === '') return;
  // The name of the operation follows the cluster's name, or that of this member or replica.
  const name = subject.replace(/^[^.]+\.((member|replica)\.[^.]+\.)?/, '');
  const error = unknownOperation(message.subject.slice(0, -name.length - 1), name);
  if (error !== null) return replyError(toSessionMessage(receiver, message, root), error, encodingOf(message.data));
  // What NATS would have answered without the wildcard.
  receiver.link.publish(reply, EMPTY, { headers: natsHeaders(NO_RESPONDERS, 'No Responders') });
}

export function receiveDiscovery(receiver: Receiver, services: Iterable<Service>, message: Msg): void {
  const { handlers, handler, link } = receiver;
  const { subject, reply = '' } = message;
  if (reply === '') return;
  const isAdmitted = admitReply(receiver, message);
  if (!isAdmitted) return;
  try {
    const statistics = { status: handlers.stats(), total: handler.total };
    for (const service of services) {
      const body = discoveryAnswer(service, subject, statistics, messageBytes(link.max_payload));
      if (body !== null) link.publish(reply, body);
    }
  } catch (error) {
    failure(handlers, error);
  }
}

/**
 * Drops a request whose reply subject would make this node publish where the client itself may not, or write a line at
 * which the server closes the connection.
 */
export function admitReply(receiver: NatsResponder, { subject, reply = '' }: Msg): boolean {
  const { cluster_name } = receiver.self;
  const isDiscovery = subject.startsWith('$SRV.INFO');
  const isAllowed = takesAnswers(cluster_name, reply) || (isDiscovery && isDiscoveryInbox(cluster_name, reply));
  if (isAllowed && receiver.line.fits(reply)) return true;
  // Another cluster's node looks for its own members. It needs no answer, and has done nothing wrong.
  if (isDiscovery && isInboxOfOtherCluster(cluster_name, reply)) return false;
  receiver.misdirected += 1;
  receiver.handlers.misdirected?.(subject, reply);
  return false;
}

function toSessionMessage(responder: NatsResponder, message: Msg, root: string): SessionMessage {
  const { reply = '' } = message;
  const imported = isImported(reply);
  const header = headerReader(message);
  return {
    // A client has one inbox per connection, and appends a token per request.
    inbox: (imported && connectionOf(header)) || reply.slice(0, reply.lastIndexOf('.')),
    isPublished: reply === '',
    mayGetOneResponse: imported || responder.link.wasDeniedLike(reply),
    body: plainBytes(message.data),
    header,
    isNoResponders: () => isNoResponders(message),
    reply: replyingTo(responder, reply, root, responder.link.nats),
  };
}

const newSender = (): string => nuid.next();

/** Returns a reply function that does not keep the request message in memory. */
function replyingTo(
  responder: NatsResponder,
  reply: string,
  root: string,
  received_on?: NatsConnection,
): SessionMessage['reply'] {
  // Created at the first message, because a flood keeps thousands of these closures alive for seconds.
  let state: { replied_ms: number; readonly numbered: ReturnType<typeof pieceNumbering> } | undefined;
  return (body, headers, session) => {
    const { sessionSubject, link, line, clock } = responder;
    // The limit on a protocol line may have fallen since the request arrived.
    if (reply === '' || !line.fits(reply)) return false;
    state ??= { replied_ms: -Infinity, numbered: pieceNumbering(newSender) };
    const given = state.numbered(headers);
    const plain = given.size === 0 ? {} : { headers: encodedHeaders(given) };
    if (session === undefined) return link.publish(reply, body, plain, received_on);
    const subject = sessionSubject(root, session);
    const fits = line.fits(reply, subject);
    if (fits && !isImported(reply)) return link.publish(reply, body, { reply: subject, ...plain }, received_on);
    const named = { headers: toNatsHeaders(new Map([...given, [headerNames.session, withoutCluster(subject)]])) };
    const namesReply = fits && clock.now_ms() - state.replied_ms >= IMPORTED_REPLY_EVERY_MS;
    if (namesReply) state.replied_ms = clock.now_ms();
    return link.publish(reply, body, namesReply ? { reply: subject, ...named } : named, received_on);
  };
}

/** The name of the client's connection or sender, if it sent one. Malformed headers are rejected later. */
function connectionOf(header: SessionMessage['header']): string {
  try {
    return header(headerNames.connection) || header(headerNames.sender);
  } catch {
    return '';
  }
}
