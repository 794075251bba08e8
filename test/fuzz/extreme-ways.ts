/** The ways into a node, as senders of raw bytes, and what a request looks like on each. */
import { encode } from '@msgpack/msgpack';
import { declarations } from '../../common/operations/registry.js';
import { routes } from '../../transport/etcd-api/json/gateway-routes.js';
import { messageType } from '../../transport/etcd-api/schema.js';
import { framed, type RawSession } from '../transport/etcd-api/raw-client.js';
import { type Body, type Shaped, times } from './extreme-requests.js';
import type { RawNats } from './raw-nats.js';

/** Each function resolves to the start of the answer. */
export interface Way {
  readonly name: string;
  send(request: Shaped): Promise<readonly string[]>;
  /** For each field of each operation, a request in which that field is as long, wide or deep as a message allows. */
  inflated(): Iterable<readonly [what: string, send: () => Promise<string>]>;
}

/** Fits a message of a NATS server with default settings. */
const BYTES = 1_000_000;
const deep = { maxDepth: 500 };
const WAIT_MS = 120_000;

const atOnce = <T>(copies: number, body: T, send: (body: T) => Promise<string>): Promise<string[]> =>
  Promise.all(times(copies, () => send(body)));

const jsonValues: Readonly<Record<string, string>> = {
  long: `"${'A'.repeat(BYTES)}"`,
  digits: `"${'9'.repeat(BYTES)}"`,
  padding: `"${'='.repeat(BYTES)}A"`,
  quotes: `[1e1,"${'\\"'.repeat(BYTES / 2)}`,
  wide: `[${'{},'.repeat(BYTES / 4)}{}]`,
  texts: `[${'"1",'.repeat(BYTES / 5)}"1"]`,
  deep: '['.repeat(BYTES / 2) + ']'.repeat(BYTES / 2),
  nested: '[{"txn":{"success":'.repeat(BYTES / 25) + '[]' + '}}]'.repeat(BYTES / 25),
};

const packedValues: Readonly<Record<string, Uint8Array>> = {
  long: encode(new Uint8Array(BYTES).fill(0xff)),
  wide: encode(times(BYTES, () => ({}))),
  deep: Buffer.concat([Buffer.alloc(BYTES, 0x91), Buffer.of(0x90)]),
};

export function natsWays(raw: RawNats, cluster: string): readonly Way[] {
  const headers = `NATS/1.0\r\nQuorate-Timeout-Ms: ${WAIT_MS / 2}\r\n\r\n`;
  const send = async (op: string, body: Uint8Array | string, given = headers): Promise<string> => {
    const answer = await raw.ask(`${cluster}.${op}`, body, given, WAIT_MS);
    if (answer === undefined) throw new Error(`no answer to ${op}`);
    return answer.headers + answer.body.subarray(0, 300).toString();
  };
  // A lock that is held, or an election without a leader, is not waited for.
  const impatient = 'NATS/1.0\r\nQuorate-Timeout-Ms: 200\r\n\r\n';
  const fields = declarations.flatMap(({ name, request }) =>
    Object.keys(request.properties).map((field) => [name, field] as const),
  );
  fields.push(...(['key', 'ranges', 'filters'] as const).map((field) => ['watch.create' as never, field] as const), [
    'batch' as never,
    'requests',
  ]);
  const way = <T>(
    name: string,
    print: (body: Body) => Uint8Array | string,
    values: Readonly<Record<string, T>>,
    wrap: (field: string, value: T) => Uint8Array | string,
  ): Way => ({
    name,
    send: ({ op, body, copies = 1 }) => atOnce(copies, print(body), (bytes) => send(op, bytes)),
    inflated: () =>
      fields.flatMap(([op, field]) =>
        Object.entries(values).map(
          ([kind, value]) => [`${op} ${field} ${kind}`, () => send(op, wrap(field, value), impatient)] as const,
        ),
      ),
  });
  const batch: Way = {
    name: 'batch',
    send: async ({ op, body, copies = 1 }) => [
      await send(
        'batch',
        encode(
          {
            requests: times(Math.min(copies, Math.floor(BYTES / encode(body, deep).length) || 1), (number) => ({
              number,
              op,
              body,
            })),
          },
          deep,
        ),
      ),
    ],
    inflated: () => [],
  };
  return [
    way('NATS JSON', JSON.stringify, jsonValues, (field, value) => `{"${field}":${value}}`),
    way(
      'NATS MessagePack',
      (body) => encode(body, deep),
      packedValues,
      (field, value) => Buffer.concat([Buffer.of(0x81), encode(field), value]),
    ),
    batch,
  ];
}

const etcdMethods: Readonly<Record<Shaped['op'], string>> = {
  'kv.range': 'Range',
  'kv.put': 'Put',
  'kv.delete': 'DeleteRange',
  'kv.txn': 'Txn',
  'lease.timetolive': 'LeaseTimeToLive',
  'lease.revoke': 'LeaseRevoke',
};
const etcdNames: Readonly<Record<string, string>> = {
  put: 'request_put',
  range: 'request_range',
  delete: 'request_delete_range',
  txn: 'request_txn',
  id: 'ID',
};

/** As etcd's JSON has it, which protobufjs reads too. */
function forEtcd(value: unknown, field = ''): unknown {
  if (Array.isArray(value)) return value.map((each) => forEtcd(each));
  if (typeof value === 'object') {
    return Object.fromEntries(
      Object.entries(value as Body).map(([name, each]) => [etcdNames[name] ?? name, forEtcd(each, name)]),
    );
  }
  if (typeof value !== 'string' || field === 'id') return value;
  return ['key', 'range_end', 'value'].includes(field) ? Buffer.from(value).toString('base64') : value.toUpperCase();
}

const varint = (n: number): number[] => (n < 128 ? [n] : [(n & 127) | 128, ...varint(n >>> 7)]);
const protoField = (id: number, body: Uint8Array): Buffer =>
  Buffer.concat([Buffer.from([...varint((id << 3) | 2), ...varint(body.length)]), body]);

/** A list of one transaction, which has a list of one transaction, and so on. */
function nestedProto(): Buffer {
  const heads: number[][] = [];
  for (let length = 0; length < BYTES; length += heads.at(-1)?.length ?? 0)
    heads.push([heads.length % 2 === 0 ? 0x22 : 0x12, ...varint(length)]);
  if (heads.length % 2 === 0) heads.pop();
  return Buffer.from(heads.reverse().flat());
}

export function etcdWays(session: RawSession, port: number): readonly Way[] {
  type Route = (typeof methods)[number];
  // Streams that stay open, and calls that wait, end at their deadline.
  const methods = [...new Map(routes().map((route) => [route.method, route])).values()].filter(
    ({ service, method }) => !service.endsWith('Auth') && method !== 'Snapshot',
  );
  const routeOf = (op: Shaped['op']): Route => methods.find(({ method }) => method === etcdMethods[op]) as Route;
  const call = async ({ service, method }: Route, body: Uint8Array, wait_ms: number): Promise<string> => {
    const { status, message } = await session.say(`/${service}/${method}`, framed(body), {
      'grpc-timeout': `${wait_ms}m`,
    });
    // A stream is reset when too much waits to be read.
    return `${status ?? 'reset'} ${message.slice(0, 300)}`;
  };
  const post = async ({ path }: Route, body: string): Promise<string> => {
    const response = await fetch(`http://127.0.0.1:${port}${path}`, {
      method: 'POST',
      body,
      signal: AbortSignal.timeout(WAIT_MS),
    });
    let start = '';
    for await (const part of response.body ?? []) {
      start ||= Buffer.from(part as Uint8Array)
        .subarray(0, 300)
        .toString();
      if (start.startsWith('{"result"')) break;
    }
    return `${response.status} ${start}`;
  };
  const fields = methods.flatMap((route) =>
    messageType(route.request).fieldsArray.map((field) => [route, field] as const),
  );
  const protoValues: Readonly<Record<string, (id: number) => Uint8Array>> = {
    long: (id) => protoField(id, Buffer.alloc(BYTES, 'A')),
    wide: (id) => Buffer.alloc(2 * BYTES, protoField(id, Buffer.alloc(0))),
    nested: (id) => protoField(id, nestedProto()),
  };
  const encoded = ({ request }: Route, body: Body): Uint8Array => {
    const type = messageType(request);
    return type.encode(type.fromObject(forEtcd(body) as Body)).finish();
  };
  return [
    {
      name: 'gRPC',
      send: ({ op, body, copies = 1 }) =>
        atOnce(copies, encoded(routeOf(op), body), (bytes) => call(routeOf(op), bytes, WAIT_MS)),
      inflated: () =>
        fields.flatMap(([route, { id, name }]) =>
          Object.entries(protoValues).map(
            ([kind, make]) => [`${route.method} ${name} ${kind}`, () => call(route, make(id), 200)] as const,
          ),
        ),
    },
    {
      name: 'HTTP JSON',
      send: ({ op, body, copies = 1 }) =>
        atOnce(Math.min(copies, 50), JSON.stringify(forEtcd(body)), (text) => post(routeOf(op), text)),
      inflated: () =>
        fields
          .filter(([{ method }]) => !['Lock', 'Campaign', 'Observe'].includes(method))
          .flatMap(([route, { name }]) =>
            Object.entries(jsonValues).map(([kind, value]) => {
              const send = () => post(route, `{"${name}":${value.replaceAll('"txn"', '"request_txn"')}}`);
              return [`${route.method} ${name} ${kind}`, send] as const;
            }),
          ),
    },
  ];
}
