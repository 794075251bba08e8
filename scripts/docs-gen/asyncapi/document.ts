/** Builds docs/reference/asyncapi.json, including the descriptions of the NATS headers. */
import { readFileSync } from 'node:fs';
import { field } from '../../../common/fields/field.js';
import { presentIf } from '../../../common/fields/message.js';
import { limits } from '../../../common/limits.js';
import { headerNames } from '../../../transport/wire/codec.js';
import { mapValues } from '../../../transport/wire/json-schema.js';
import { type Exchange, exchanges } from './exchanges.js';
import { answerMap, named, schemaRef, sharedSchemas } from './schemas.js';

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
  server: text("With a probe: the id of the member's NATS server."),
  successorAt: text("With `cluster ID mismatch`: this cluster's revision if it replaced yours, or else 0.", '^[0-9]+$'),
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
  groups: text('Runs of a batch, as `COUNT:GROUP,…`. A rate limit that rejects a write rejects the rest of its group.'),
  oneResponse: yes('NATS passes on only one response to this client, so its batch gets no notices.'),
  probe: yes('The member sends an empty answer with this header, and does not run the request.'),
  declined: yes('With an empty message to a session: the client no longer waits for the responses.'),
  marksDeclines: yes(
    'The client never declines a response without Quorate-Declined, so a bare empty reply is ignored.',
  ),
  timeline: text('With a probe: a kv.timeline request as JSON, which the member answers.'),
};

const headers = (schemas: Partial<Record<keyof typeof headerNames, object>>) => ({
  type: 'object',
  properties: Object.fromEntries(
    Object.entries(schemas).map(([name, schema]) => [headerNames[name as keyof typeof headerNames], schema]),
  ),
});

/** The JSON Schemas of the NATS headers. */
const headerSchemas = {
  RequestHeaders: {
    ...headers({ ...ofRequests, ...both }),
    dependencies: { [headerNames.request]: [headerNames.since] },
  },
  AnswerHeaders: headers({ ...ofAnswers, ...both }),
};

const parameters = {
  prefix: {
    description:
      "The cluster's name. CLUSTER.member.NAME reaches one member, and CLUSTER.replica.NAME a replica. " +
      '_quorate.CLUSTER.as.USER calls as a user.',
    default: 'quorate',
  },
  cluster: { description: "The cluster's name.", default: 'quorate' },
  member: { description: "The member's name, with ~ for each dot." },
  key: { description: 'The key, with one token for each part between slashes. See docs/event-feed.md.' },
};

const requestIds = ({ name, request }: Exchange): string[] => (request ? [`${name}.request`] : []);
const answerIds = ({ name, answer }: Exchange): string[] => (answer ? [`${name}.answer`] : []);
const hasReply = ({ request, answer }: Exchange): boolean => request !== undefined && answer !== undefined;

/** References to components of one kind, by name. */
const components = (kind: string, names: readonly string[]) =>
  Object.fromEntries(names.map((name) => [name, { $ref: `#/components/${kind}/${name}` }]));

function channelsOf(exchange: Exchange): [string, object][] {
  const { name, address = `{prefix}.${name}`, request, mayBeTruncated } = exchange;
  const used = Object.keys(parameters).filter((parameter) => address?.includes(`{${parameter}}`));
  const own = {
    address,
    ...(used.length > 0 && { parameters: components('parameters', used) }),
    messages: components('messages', request ? requestIds(exchange) : answerIds(exchange)),
  };
  if (!hasReply(exchange)) return [[name, own]];
  const messages = components('messages', [
    ...answerIds(exchange),
    'failure',
    ...(mayBeTruncated ? ['truncated'] : []),
  ]);
  return [
    [name, own],
    [`${name}.reply`, { address: null, description: "The request's reply subject.", messages }],
  ];
}

const operationOf = (exchange: Exchange): object => ({
  action: exchange.request ? 'receive' : 'send',
  summary: exchange.about?.summary,
  description: exchange.description,
  channel: { $ref: `#/channels/${exchange.name}` },
  ...(hasReply(exchange) && { reply: { channel: { $ref: `#/channels/${exchange.name}.reply` } } }),
});

const payloads = {
  ...Object.fromEntries(
    exchanges.flatMap((each) => [
      ...requestIds(each).map((id) => [id, each.request] as const),
      ...answerIds(each).map((id) => [id, each.answer] as const),
    ]),
  ),
  failure: answerMap({ error: named('Error') }),
  truncated: {
    description: 'The write was applied, but its answer does not fit in a message.',
    ...answerMap({
      header: named('Header'),
      truncated: field.flag.schema,
      ...presentIf('the write is a transaction', { succeeded: field.flag }),
      ...presentIf('the write is a delete', { deleted: field.integer }),
      ...presentIf('the write is a put with a TTL', { lease: field.leaseId }),
    }),
  },
};

const examples = new Map<string, readonly object[]>(
  exchanges.flatMap(({ name, about }) => (about ? [[`${name}.request`, [{ payload: about.example }]] as const] : [])),
);

export function asyncApi(): string {
  const manifest = readFileSync(new URL('../../../../package.json', import.meta.url), 'utf8');
  const { version, license } = JSON.parse(manifest) as { version: string; license: string };
  const description =
    'The requests that a Quorate cluster serves over NATS, in JSON. docs/reference/requests.md explains them. ' +
    '`npm run draw` writes this file.';
  const document = {
    asyncapi: '3.0.0',
    info: { title: 'Quorate', version, description, license: { name: license } },
    defaultContentType: 'application/json',
    servers: { local: { host: '127.0.0.1:4222', protocol: 'nats' } },
    channels: Object.fromEntries(exchanges.flatMap(channelsOf)),
    operations: Object.fromEntries(exchanges.map((each) => [each.name, operationOf(each)])),
    components: {
      parameters,
      messages: mapValues(payloads, (_, id) => ({
        headers: schemaRef(id.endsWith('.request') ? 'RequestHeaders' : 'AnswerHeaders'),
        payload: schemaRef(id),
        examples: examples.get(id),
      })),
      schemas: { ...sharedSchemas, ...headerSchemas, ...payloads },
    },
  };
  return `${JSON.stringify(document, null, 2)}\n`;
}
