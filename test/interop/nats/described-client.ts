/** A NATS client that checks each message against docs/reference/asyncapi.json and discovery's schemas. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { type Schema, type SchemaObject, validate, Validator } from '@cfworker/json-schema';
import { headers as newHeaders, type Msg, type NatsConnection } from 'nats';
import { loopOperations } from '../../../common/operations/loops.js';
import { selectedOperation } from '../../../common/operations/registry.js';
import { ENDPOINTS } from '../../../transport/client-api/services.js';
import { isOperation } from '../../../transport/subjects.js';
import { requestSchema } from '../../../transport/wire/json-schema.js';

export type Body = Readonly<Record<string, unknown>>;

interface Document extends SchemaObject {
  readonly channels: Record<string, { readonly address: string; readonly messages: object }>;
  readonly components: { readonly messages: object; readonly schemas: Record<string, Schema> };
}

/** The file allows unknown fields in answers. Here they are refused, so that the file must list every field. */
const document = JSON.parse(
  readFileSync(new URL('../../../../docs/reference/asyncapi.json', import.meta.url), 'utf8'),
  (_, value: SchemaObject | null) => (value?.properties ? { ...value, additionalProperties: false } : value),
) as Document;
const DRAFT_7 = { defaultDraft: '7' } as const;
const validator = new Validator(document, DRAFT_7);

export const errorsOf = (schema: string, value: unknown): readonly string[] =>
  validator.validateAt(value, `#/components/schemas/${schema}`).errors.map(({ error }) => error);

const check = (schema: string, value: unknown): void =>
  assert.deepEqual(errorsOf(schema, value), [], `${schema}: ${JSON.stringify(value).slice(0, 2_000)}`);

const variantSubjects = new Map<string, string | undefined>(
  loopOperations.map(({ name, variantOf }) => [name, variantOf?.name]),
);

/** Also against the schema that service discovery gives for the subject, if it lists that. */
function checkRequest(operation: string, body: Body): void {
  check(`${operation}.request`, body);
  const endpoint = ENDPOINTS.find((each) => each === (variantSubjects.get(operation) ?? operation));
  if (endpoint === undefined) return;
  assert.deepEqual(validate(body, requestSchema(endpoint) as Schema, DRAFT_7).errors, [], operation);
}

/** Checks a request as it was sent to a subject, and its successful answers. */
export function checkExchange(subject: string, request: string, answers: readonly string[] = []): void {
  const endpoint = ENDPOINTS.find((each) => subject.endsWith(`.${each}`));
  assert.ok(endpoint !== undefined, `no endpoint has the subject ${subject}`);
  const body = JSON.parse(request) as Body;
  const operation = isOperation(endpoint) ? selectedOperation(endpoint, (name) => name in body) : endpoint;
  checkRequest(operation, body);
  for (const answer of answers) check(`${operation}.answer`, JSON.parse(answer));
}

const parameters: Readonly<Record<string, string>> = { prefix: 'test', cluster: 'test', member: 'n1', key: '>' };

export const subjectOf = (channel: string): string =>
  document.channels[channel]?.address.replace(/\{(\w+)\}/g, (_, name: string) => parameters[name] ?? '') ?? '';

export class DescribedClient {
  /** The messages of the file that were not sent or received yet. */
  readonly unseen = new Set(Object.keys(document.components.messages));

  constructor(private readonly nats: NatsConnection) {}

  encode(operation: string, body: Body): string {
    checkRequest(operation, body);
    this.unseen.delete(`${operation}.request`);
    return JSON.stringify(body);
  }

  /** The body must match exactly one message of the channel. */
  decode(channel: string, message: Msg): Body {
    const body = message.json<Body>();
    const ids = Object.keys(document.channels[channel]?.messages ?? {});
    const [id = ids[0] ?? '', ...others] = ids.filter((each) => errorsOf(each, body).length === 0);
    check(id, body);
    assert.deepEqual(others, []);
    check('AnswerHeaders', Object.fromEntries([...(message.headers ?? [])].map(([name, [value]]) => [name, value])));
    this.unseen.delete(id);
    return body;
  }

  async attempt(operation: string, body: Body = {}, given: Readonly<Record<string, string>> = {}): Promise<Body> {
    const all = { 'Quorate-Timeout-Ms': '60000', ...given };
    check('RequestHeaders', all);
    const headers = newHeaders();
    for (const [name, value] of Object.entries(all)) headers.set(name, value);
    const answer = await this.nats.request(subjectOf(operation), this.encode(operation, body), {
      headers,
      timeout: 60_000,
    });
    return this.decode(`${operation}.reply`, answer);
  }

  /** Like `attempt`, but the request must succeed. */
  readonly call = async (...request: Parameters<DescribedClient['attempt']>): Promise<Body> => {
    const answer = await this.attempt(...request);
    assert.equal(answer['error'], undefined, `${request[0]}: ${JSON.stringify(answer['error'])}`);
    return answer;
  };
}
