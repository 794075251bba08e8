/** The JSON Schemas of the NATS headers. */
import { limits } from '../../../common/limits.js';
import { headerNames } from '../../../transport/wire/codec.js';

const text = (description: string, pattern?: string) => ({ type: 'string', description, pattern });
const count = (description: string) => text(description, '^[0-9]{1,16}$');
const yes = (description: string) => ({ ...text(description), enum: ['yes'] });

const both = {
  piece: text('N/TOTAL: the message is one piece of a large message. N starts at 1.', '^[0-9]+/[0-9]+$'),
  pieceCrc: text('The CRC-32 of the piece.', '^[0-9a-f]{8}$'),
  mark: count('The message is a mark of a watch stream. The client sends it back to the reply subject.'),
  repeat: text('With a probe, `yes`: the member answers four times, and numbers the answers in this header.'),
  nextLeader: yes('With a probe: the member answers when it has a new leader, and repeats this header.'),
};

const ofAnswers = {
  error: text('The message of the error.'),
  errorCode: text("The HTTP status for the error's code.", '^[0-9]{3}$'),
  pieceSerial: text('SENDER-N: N counts all the pieces that answer one request.', '^[0-9A-Za-z]+-[0-9]+$'),
  delayed: yes('With a mark: a heartbeat waits at the member behind events.'),
  session: text("The subject that controls the stream, without the cluster's name."),
};

/** Members ignore `traceparent`. */
type RequestHeader = Exclude<keyof typeof headerNames, keyof typeof both | keyof typeof ofAnswers | 'traceparent'>;

/** The type makes the build fail until a new header is described. */
const ofRequests: Record<RequestHeader, object> = {
  timeoutMs: count(`How long the request may wait at the member. The default is ${limits.request_timeout_ms}.`),
  token: text('The token from auth.authenticate.'),
  clusterId: text('A cluster with another id refuses the request.', '^[0-9]{1,20}$'),
  request: text('The id of a write. Retries with the same id are applied once.', '^[0-9a-f]{32}-[0-9]{1,16}$'),
  since: count('The raft_index of an answer from before the first attempt of the write.'),
  pieces: yes('The client accepts an answer in pieces.'),
  acknowledges: yes('The client acknowledges each piece that has a reply subject.'),
  maxPayload: count('The size of the largest message that the client can receive.'),
  requestBytes: count('The size of a request that follows in pieces.'),
  client: text('How `quoratectl top` shows the client: `NAME` or `NAME|ADDRESS`.'),
  sender: text('A random name. The write keeps its order only with writes of the same name, and may pass others.'),
  origins: text('Set by gateways: the clients whose requests the message carries.'),
  answersHeartbeats: yes('The client acknowledges each heartbeat of its watch stream.'),
  paused: yes('With a cancel on a watch stream: the client is not reading, and will create the watcher again.'),
  marks: yes('The client returns the marks of its watch stream.'),
  connection: text("A name for the client's connection, for requests through an import."),
  unordered: yes('A request of this batch may pass earlier requests that wait for a rate limit.'),
  oneResponse: yes('NATS passes on only one response to this client, so its batch gets no notices.'),
  probe: yes('The member sends an empty answer with this header, and does not run the request.'),
  declined: yes('With an empty message to a session: the client no longer waits for the responses.'),
  timeline: text('With a probe: a kv.timeline request as JSON, which the member answers.'),
};

const headers = (schemas: Partial<Record<keyof typeof headerNames, object>>) => ({
  type: 'object',
  properties: Object.fromEntries(
    Object.entries(schemas).map(([name, schema]) => [headerNames[name as keyof typeof headerNames], schema]),
  ),
});

export const headerSchemas = {
  RequestHeaders: {
    ...headers({ ...ofRequests, ...both }),
    dependencies: { [headerNames.request]: [headerNames.since] },
  },
  AnswerHeaders: headers({ ...ofAnswers, ...both }),
};
