/** A link whose other end is the test: it sees every message a client sends, decoded, and answers as it likes. */
import { errorOf, type ErrorName, type QuorateError } from '../../common/api/errors.js';
import type { StatusResult } from '../../common/operations/status.js';
import type { ClusterId } from '../../common/raft-types.js';
import { memberId, revision } from '../../common/raft-types.js';
import type { WatchMessage, WatchRequest } from '../../common/api/watch-types.js';
import { type ClientLink, type LinkMessage, LinkError } from '../../transport/ports/link.js';
import type { Answer, Operation, Request, WatchOpening } from '../../transport/ports/client-api.js';
import { type BatchRequest, decodeBatch, encodeBatchAnswers } from '../../transport/wire/batch.js';
import { decodeRequest, encodeAnswer, encodeError, headerNames } from '../../transport/wire/codec.js';
import { encodeWatchMessage } from '../../transport/wire/watch-responses.js';
import { decodeOpening, decodeWatchRequest } from '../../transport/wire/watch-requests.js';

const CLUSTER = 0xc0ffeen as ClusterId;
export const TERM = 2;

const DELAYED_MARK = {
  body: Uint8Array.of(0x80),
  headers: new Map([
    [headerNames.mark, '1'],
    [headerNames.delayed, 'yes'],
  ]),
  subject: '_INBOX',
  reply: 'quorate.member.n1.watch.1',
};

/** One message of the client. */
export interface Sent {
  readonly subject: string;
  readonly headers: ReadonlyMap<string, string>;
  readonly client: Uint8Array | null;
  readonly requests: readonly BatchRequest[];
  readonly bytes: number;
  /** Answers some of its requests; `done` says that no more come. */
  answer(answers: readonly { readonly number: number; readonly answer: Answer }[], done?: boolean): void;
  /** Answers all of them, and that is that. */
  answerAll(make?: (request: Request) => Answer): void;
  /** Refuses the message as a whole. */
  refuse(name: ErrorName, headers?: Readonly<Record<string, string>>): void;
  /** Answers with bytes that are no answer. */
  garble(): void;
  fail(reason: LinkError['reason']): void;
}

/** A stream of watches that the client has opened. */
export interface Opened extends WatchOpening {
  /** What the client asked of it since the last call of this. */
  asked(): readonly WatchRequest[];
  /** Sends the client a message, as the member that serves the stream. */
  send(message: Omit<WatchMessage, 'header' | 'ended'>, revision?: number, session?: number, timeline?: number): void;
  /** Sends the mark which says that a heartbeat waits at the member. */
  delayHeartbeat(): void;
  /** The client no longer listens. */
  isClosed(): boolean;
}

export interface ScriptedLink extends ClientLink {
  connected: boolean;
  max_payload: number;
  readonly sent: Sent[];
  readonly opened: Opened[];
  readonly closed: () => boolean;
  /** A member answers that there has been no leader for long. */
  leaderless: boolean;
  /** That member had one since it started. */
  leader_lost: boolean;
  /** The subjects of the probes for late answers. */
  readonly probed: string[];
  /** What a probe gets: an answer of this term, or this failure. */
  probesGet: number | LinkError['reason'];
  /** Called with each message; without it, messages just pile up in `sent`. */
  onSent: ((sent: Sent) => void) | undefined;
}

let index = 100;

const headerNow = (cluster = CLUSTER) => ({
  cluster_id: cluster,
  member_id: memberId(1n),
  revision: 5,
  raft_term: TERM,
  raft_index: ++index,
});

export function okAnswer(request: Request, cluster = CLUSTER): Answer {
  const header = headerNow(cluster);
  const at = revision(5);
  switch (request.op) {
    case 'kv.put':
      return { ok: true, header, result: { op: 'kv.put', body: { revision: at, prev_kv: null, lease: 0n } } };
    case 'kv.delete':
      return { ok: true, header, result: { op: 'kv.delete', body: { revision: at, deleted: 1, prev_kvs: [] } } };
    case 'kv.range':
      return { ok: true, header, result: { op: 'kv.range', body: { revision: at, kvs: [], more: false, count: 0 } } };
    case 'kv.txn':
      return { ok: true, header, result: { op: 'kv.txn', body: { revision: at, succeeded: true, responses: [] } } };
    case 'cluster.list': {
      const member = (name: string, id: bigint) => ({
        id: memberId(id),
        name,
        peer_urls: [],
        client_urls: [],
        is_learner: false,
        state: 'voter' as const,
        announced_name: '',
        replaces: memberId(0n),
        progress: null,
      });
      const members = [member('n1', 1n), member('n2', 2n)];
      return { ok: true, header, result: { op: 'cluster.list', body: { members } } };
    }
    case 'maintenance.moveleader':
      return { ok: true, header, result: { op: 'maintenance.moveleader', body: {} } };
    default:
      return { ok: true, header, result: { op: 'kv.compact', body: { revision: at } } };
  }
}

const leaderlessStatus: StatusResult = {
  name: 'n3',
  version: '1',
  storage_version: '1',
  db_size: 1,
  db_size_in_use: 1,
  db_size_quota: 1,
  leader: 0n,
  leader_lost: true,
  own_nats: false,
  nats_server: null,
  queue: null,
  peers: [],
  memory_in_use: 7,
  memory_limit: 9,
  is_successor: false,
  backup_error: '',
  raft_index: 1,
  raft_term: 1,
  raft_applied_index: 1,
  is_learner: false,
  errors: ['etcdserver: no leader'],
  role: 'follower',
  revision: 1,
  vitals: null,
};

export const noAnswer = (error: ErrorName | QuorateError, maybe_applied = false): Answer => ({
  ok: false,
  error: typeof error === 'string' ? errorOf(error, maybe_applied) : error,
});

export function scriptedLink(): ScriptedLink {
  let closed = false;
  const published: WatchRequest[] = [];
  const link: ScriptedLink = {
    max_payload: 1024 * 1024,
    connected: true,
    sent: [],
    opened: [],
    leaderless: false,
    leader_lost: true,
    probed: [],
    probesGet: TERM,
    onSent: undefined,
    closed: () => closed,
    request: async (subject, sent, headers) => {
      if (headers.has(headerNames.requestBytes)) return refuseAnnouncement();
      if (headers.has(headerNames.probe)) return { body: new Uint8Array(), headers: new Map(), subject };
      if (headers.has(headerNames.timeoutMs)) return answerProbe(link, subject, sent);
      if (!link.leaderless) throw new LinkError('noResponders', `nobody serves ${subject}`);
      const status = { ...leaderlessStatus, leader_lost: link.leader_lost };
      const result = { op: 'maintenance.status', body: status } as const;
      const { body } = encodeAnswer({ ok: true, header: headerNow(), result }, 'msgpack');
      return { body, headers: new Map(), subject: '_INBOX' };
    },
    requestMany: (subject, body, headers, _timeout_ms, onAnswer) =>
      new Promise<void>((resolve, reject) => {
        const sent = open(subject, body, headers, onAnswer, resolve, reject);
        link.sent.push(sent);
        link.onSent?.(sent);
      }),
    stream: (_subject, body, headers, handlers) => {
      if (headers.has(headerNames.nextLeader)) return { close: () => undefined };
      let isClosed = false;
      link.opened.push({
        ...decodeOpening(body).opening,
        asked: () => published.splice(0),
        isClosed: () => isClosed,
        delayHeartbeat: () => handlers.message(DELAYED_MARK),
        send: (message, revision = message.responses.at(-1)?.revision ?? 0, session = 1, timeline) => {
          const whole = { ...message, header: { ...headerNow(), revision, timeline }, ended: '' };
          handlers.message({
            body: encodeWatchMessage(whole, 'msgpack'),
            headers: new Map(),
            subject: '_INBOX',
            reply: `quorate.member.n1.watch.${session}`,
          });
        },
      });
      return { close: () => void (isClosed = true) };
    },
    publish: (_subject, body, headers) => {
      const pause = headers?.has(headerNames.paused) === true && { paused: true };
      if (!headers?.has(headerNames.mark)) published.push({ ...decodeWatchRequest(body), ...pause });
      return true;
    },
    close: () => {
      closed = true;
      return Promise.resolve();
    },
  };
  return link;
}

function answerProbe({ probed, probesGet }: ScriptedLink, subject: string, sent: Uint8Array): LinkMessage {
  probed.push(subject);
  if (typeof probesGet === 'string') throw new LinkError(probesGet, probesGet);
  const [item] = subject.includes('.batch') ? decodeBatch(sent).items : [];
  if (item !== undefined && 'error' in item) throw item.error;
  const read = okAnswer(item?.request ?? decodeRequest('kv.range', sent).request);
  const answer = { ...read, header: { ...headerNow(), raft_term: probesGet } };
  const [batch] = encodeBatchAnswers([{ number: 0, answer }], true, 'msgpack', 1 << 20);
  return { body: (item && batch) ?? encodeAnswer(answer, 'msgpack').body, headers: new Map(), subject };
}

/** As another cluster of the same name does. A large request then arrives whole, which is easier to script. */
const refuseAnnouncement = (): LinkMessage => ({
  ...encodeError(errorOf('ClusterIDMismatch'), 'json'),
  subject: '_INBOX',
});

function open(
  subject: string,
  body: Uint8Array,
  headers: ReadonlyMap<string, string>,
  onAnswer: (message: LinkMessage) => 'more' | 'done',
  resolve: () => void,
  reject: (error: Error) => void,
): Sent {
  const batch = /\.batch(\.read)?$/.test(subject);
  const op = /(auth|cluster|maintenance)\.[a-z]+$/.exec(subject)?.[0] as Operation | undefined;
  const { client, items } = batch
    ? decodeBatch(body)
    : { client: null, items: [{ number: 0, since: 0, request: decodeRequest(op ?? 'kv.range', body).request }] };
  const requests = items.map((item) => {
    if ('error' in item) throw item.error;
    return item;
  });
  const send = (bytes: Uint8Array, heads: ReadonlyMap<string, string>): void => {
    if (onAnswer({ body: bytes, headers: heads, subject: '_INBOX' }) === 'done') resolve();
  };
  const answer: Sent['answer'] = (answers, done = false) => {
    if (batch) for (const part of encodeBatchAnswers(answers, done, 'msgpack', 1 << 20)) send(part, new Map());
    else for (const one of answers) send(encodeAnswer(one.answer, 'msgpack').body, new Map());
  };
  return {
    subject,
    headers,
    client,
    requests,
    bytes: body.length,
    answer,
    answerAll: (make = okAnswer) =>
      answer(
        requests.map((one) => ({ number: one.number, answer: make(one.request) })),
        true,
      ),
    refuse: (name, more = {}) => {
      const refusal = encodeAnswer({ ok: false, error: errorOf(name) }, 'msgpack');
      send(refusal.body, new Map([...refusal.headers, ...Object.entries(more)]));
    },
    garble: () => send(Uint8Array.of(0x81, 0xc1), new Map()),
    fail: (reason) => reject(new LinkError(reason, reason)),
  };
}
