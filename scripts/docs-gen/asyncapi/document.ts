/** Writes docs/reference/asyncapi.json. */
import { readFileSync } from 'node:fs';
import { field } from '../../../common/fields/field.js';
import { type Exchange, exchanges } from './exchanges.js';
import { headerSchemas } from './headers.js';
import { answerMap, mapValues, named, schemaRef, sharedSchemas } from './schemas.js';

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
    ...answerMap({ header: named('Header'), truncated: field.flag.schema }),
  },
};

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
      })),
      schemas: { ...sharedSchemas, ...headerSchemas, ...payloads },
    },
  };
  return `${JSON.stringify(document, null, 2)}\n`;
}
