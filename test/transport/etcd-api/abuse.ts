/** Misbehaving clients of the etcd API: they send invalid input, disconnect, or do not read. */
import type { ClientHttp2Stream } from 'node:http2';
import type { Chance } from '../../../test-kit/testing/simulated/random.js';
import { messageType, type Message } from '../../../transport/etcd-api/schema.js';
import { answerOf, bodiesOf, cut, framed, openSession, type RawSession, sendBytes } from './raw-client.js';

const unary = {
  '/etcdserverpb.KV/Range': 'etcdserverpb.RangeRequest',
  '/etcdserverpb.KV/Put': 'etcdserverpb.PutRequest',
  '/etcdserverpb.KV/DeleteRange': 'etcdserverpb.DeleteRangeRequest',
  '/etcdserverpb.KV/Txn': 'etcdserverpb.TxnRequest',
  '/etcdserverpb.Lease/LeaseGrant': 'etcdserverpb.LeaseGrantRequest',
  '/etcdserverpb.Lease/LeaseTimeToLive': 'etcdserverpb.LeaseTimeToLiveRequest',
  '/etcdserverpb.Maintenance/Status': 'etcdserverpb.StatusRequest',
  '/etcdserverpb.Cluster/MemberList': 'etcdserverpb.MemberListRequest',
  '/etcdserverpb.Auth/UserList': 'etcdserverpb.AuthUserListRequest',
  '/v3electionpb.Election/Leader': 'v3electionpb.LeaderRequest',
} as const;
const unknown = ['/etcdserverpb.KV/Nothing', '/nobody.Nothing/Nothing', '/', '/etcdserverpb.KV', '/v3/kv/range'];
const paths = Object.keys(unary) as (keyof typeof unary)[];

export interface Abuse {
  readonly port: number;
  readonly chance: Chance;
}

/** How often each kind was done. */
export type Counts = Record<string, number>;

const encode = (type: string, message: Message): Buffer => Buffer.from(messageType(type).encode(message).finish());
const watchRequest = (message: Message): Buffer => framed(encode('etcdserverpb.WatchRequest', message));
const pick = <T>({ chance }: Abuse, list: readonly T[]): T => list[chance.below(0, list.length)] as T;

/** Settles once the server has answered what it had to, or its client has gone. */
const kinds: Readonly<Record<string, (abuse: Abuse) => Promise<void>>> = {
  'bytes that are no message': (abuse) =>
    inSession(abuse, async (session) => {
      const body = Buffer.from(abuse.chance.bytes(abuse.chance.below(0, 400)));
      await session.say(pick(abuse, paths), framed(body));
    }),
  'bytes that are no frame': (abuse) =>
    inSession(abuse, async (session) => {
      await session.say(pick(abuse, paths), abuse.chance.bytes(abuse.chance.below(0, 40)));
    }),
  'a message that is cut short': (abuse) =>
    inSession(abuse, async (session) => {
      const path = pick(abuse, paths);
      const whole = framed(encode(unary[path], { key: Buffer.alloc(200, 'k'), name: Buffer.alloc(200, 'n') }));
      await session.say(path, whole.subarray(0, abuse.chance.below(0, whole.length)));
    }),
  'a method that is not': (abuse) =>
    inSession(abuse, async (session) => {
      await session.say(pick(abuse, unknown), framed(Buffer.alloc(0)));
    }),
  'a message that is too large': (abuse) =>
    inSession(abuse, async (session) => {
      const value = Buffer.alloc(3 * 1024 * 1024);
      await session.say('/etcdserverpb.KV/Put', framed(encode('etcdserverpb.PutRequest', { key: value, value })));
    }),
  'a call that is given up': (abuse) =>
    inSession(abuse, async (session) => {
      const stream = session.open(pick(abuse, paths), { 'grpc-timeout': `${abuse.chance.below(1, 3000)}u` });
      stream.end(framed(encode('etcdserverpb.PutRequest', { key: Buffer.from('given up'), value: Buffer.from('1') })));
      if (abuse.chance.below(0, 2) === 0) cut(stream);
      await answerOf(stream);
    }),
  'watchers on a stream that is cut': (abuse) =>
    inSession(abuse, async (session) => {
      const stream = session.open('/etcdserverpb.Watch/Watch');
      const answer = answerOf(stream);
      const count = abuse.chance.below(1, 300);
      for (let at = 0; at < count; at++) stream.write(watchRequest({ create_request: { key: Buffer.from('hot') } }));
      if (abuse.chance.below(0, 2) === 0) stream.write(watchRequest({ progress_request: {} }));
      await received(stream, abuse.chance.below(0, count));
      cut(stream);
      await answer;
    }),
  'a watcher that does not read': (abuse) =>
    inSession(abuse, async (session) => {
      const stream = session.open('/etcdserverpb.Watch/Watch');
      const answer = answerOf(stream);
      stream.write(watchRequest({ create_request: { key: Buffer.from('hot'), prev_kv: true } }));
      stream.pause();
      for (let at = 0; at < 20; at++) await putHot(session, abuse);
      cut(stream);
      stream.resume();
      await answer;
    }),
  'keepalives without an end': (abuse) =>
    inSession(abuse, async (session) => {
      const stream = session.open('/etcdserverpb.Lease/LeaseKeepAlive');
      const answer = answerOf(stream);
      for (let at = 0; at < 500; at++) stream.write(framed(encode('etcdserverpb.LeaseKeepAliveRequest', { ID: at })));
      await received(stream, abuse.chance.below(1, 100));
      cut(stream);
      await answer;
    }),
  'a contender that goes': (abuse) =>
    inSession(abuse, async (session) => {
      const stream = session.open('/v3lockpb.Lock/Lock', { 'grpc-timeout': `${abuse.chance.below(1, 50)}m` });
      stream.end(framed(encode('v3lockpb.LockRequest', { name: Buffer.from('lock') })));
      await answerOf(stream);
    }),
  'a connection that is cut': async (abuse) => {
    const session = await openSession(abuse.port);
    const streams = paths.map((path) => session.open(path));
    const watch = session.open('/etcdserverpb.Watch/Watch');
    watch.write(watchRequest({ create_request: { key: Buffer.from('hot'), start_revision: 1 } }));
    for (const stream of streams) stream.write(framed(Buffer.alloc(3)));
    session.close();
    await Promise.all([...streams, watch].map(answerOf));
  },
  'bytes that are no protocol': async (abuse) => {
    const { port, chance } = abuse;
    const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n').subarray(0, chance.below(0, 25));
    const bytes = Buffer.concat([
      chance.below(0, 2) === 0 ? preface : Buffer.alloc(0),
      chance.bytes(chance.below(0, 99)),
    ]);
    await sendBytes(port, bytes, chance.below(0, 2) === 0);
  },
  'JSON that is none': async ({ port, chance }) => {
    const texts = ['{"key":', '{"key":5}', '[]', 'null', '{"create_request":{"key":"aG90"}}{', '{"key":"###"}'];
    const body = texts[chance.below(0, texts.length)] ?? '';
    const path = ['kv/put', 'kv/range', 'kv/txn', 'watch', 'nothing', 'lease/keepalive'][chance.below(0, 6)];
    const signal = AbortSignal.timeout(chance.below(1, 100));
    const asked = fetch(`http://127.0.0.1:${port}/v3/${path}`, { method: 'POST', body, signal });
    // Given up where it is a stream; all else is answered.
    await asked.then((answer) => answer.text()).catch(() => undefined);
  },
};

export async function abuseOnce(abuse: Abuse, counts: Counts): Promise<void> {
  const [name, run] = pick(abuse, Object.entries(kinds));
  counts[name] = (counts[name] ?? 0) + 1;
  await run(abuse);
}

/** Runs each kind once, in random order. */
export async function abuseInEveryWay(abuse: Abuse): Promise<void> {
  for (const run of abuse.chance.shuffled(Object.values(kinds))) await run(abuse);
}

async function inSession(abuse: Abuse, work: (session: RawSession) => Promise<unknown>): Promise<void> {
  const session = await openSession(abuse.port);
  try {
    await work(session);
  } finally {
    session.close();
  }
}

const putHot = (session: RawSession, { chance }: Abuse) => {
  const message = { key: Buffer.from('hot'), value: Buffer.alloc(64 * 1024, chance.bytes(16)) };
  return session.say('/etcdserverpb.KV/Put', framed(encode('etcdserverpb.PutRequest', message)));
};

/** Resolves once so many messages have begun to arrive, or at the stream's end. */
function received(stream: ClientHttp2Stream, messages: number): Promise<void> {
  if (messages === 0) return Promise.resolve();
  return new Promise((resolve) => {
    const parts: Buffer[] = [];
    stream.on('data', (part: Buffer) => {
      parts.push(part);
      if (bodiesOf(Buffer.concat(parts)).length >= messages) resolve();
    });
    stream.on('close', () => resolve());
  });
}
