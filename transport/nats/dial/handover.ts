/**
 * Moves an open connection to a socket at another server, without a disconnect.
 *
 * The new socket subscribes before the old one unsubscribes, so nobody gets "no responders" meanwhile. Its other writes
 * wait until the old server has handled the earlier ones. While both are subscribed, a queue group's message arrives on
 * one socket, and any other message on both. The old socket's copy is delivered, which keeps the order. The new
 * socket's copies are held until the old one is closed, and only those that it did not have are delivered.
 * NATS would alternate between the sockets of one queue group, so a group's only member moves into a new group.
 */
import { createHash, randomBytes } from 'node:crypto';
import type { Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { type Deferred, deferred, type Subscription } from 'nats';
import { Kind, type MsgArg, Parser, type ParserEvent } from 'nats/lib/nats-base-client/parser.js';
import type { ProtocolHandler } from 'nats/lib/nats-base-client/protocol.js';
import type { NodeTransport } from 'nats/lib/src/node_transport.js';
import { EMPTY } from '../../../common/base/bytes.js';

/** The move goes on without the old server's pong after this time. */
const PONG_MS = 2_000;

const soleMembers = new WeakSet<Subscription>();

/** No other subscription is in its queue group, and its messages must keep their order during a move. */
export function markSoleMember(subscription: Subscription): void {
  soleMembers.add(subscription);
}

const MOVED = '.moved-';

export class Handover {
  readonly #old: Socket;
  /** The flushes that wait for the old server. */
  readonly #pongs: Deferred<void>[];
  readonly #oldClosed = deferred<void>();
  /** The ids of the old socket's subscriptions, and of those among them whose messages arrive on both. */
  readonly #sids: readonly number[];
  readonly #doubled: ReadonlySet<number>;
  readonly #delivered = new Delivered();
  /** Null once the old socket is closed. */
  #held: ParserEvent[] | null = [];

  /** Takes the old socket from nats.js, which must have parsed all that it has read. It needs a new one at once. */
  constructor(private readonly handler: ProtocolHandler) {
    const { parser } = handler;
    const subscriptions = handler.subscriptions.all();
    this.#sids = subscriptions.map(({ sid }) => sid);
    const doubled = subscriptions.filter((each) => !each.queue || soleMembers.has(each));
    this.#doubled = new Set(doubled.map(({ sid }) => sid));
    const suffix = MOVED + randomBytes(4).toString('hex');
    for (const each of doubled) each.queue &&= `${each.queue.split(MOVED)[0]}${suffix}`;
    (handler as unknown as { flushPending(): void }).flushPending();
    this.#pongs = handler.pongs.splice(0);
    this.#old = (handler.transport as NodeTransport).socket;
    for (const event of ['data', 'end', 'close']) this.#old.removeAllListeners(event);
    this.#old.on('data', (bytes: Buffer) => this.#parse(parser, bytes));
    this.#old.on('close', () => this.#oldClosed.resolve());
    parser.dispatcher = { push: (event) => this.#fromOld(event) };
    handler.parser = new Parser({ push: (event) => this.#fromNew(event) });
    // The new socket's input begins with the pong of its login.
    handler.pongs.push(deferred());
  }

  /** Resolves when the old socket is closed. In `overlap_ms`, all servers must learn of the new subscriptions. */
  async run(overlap_ms: number): Promise<void> {
    const { handler } = this;
    const transport = handler.transport as NodeTransport;
    const { socket } = transport;
    void transport.closed().then(() => this.#old.destroy());
    handler.sendSubscriptions();
    socket.cork();
    await this.#pingOld();
    socket.uncork();
    await this.#whileOldIsOpen(handler.flush().catch(() => undefined));
    await this.#whileOldIsOpen(delay(overlap_ms, undefined, { ref: false }));
    this.#old.write(this.#sids.map((sid) => `UNSUB ${sid}\r\n`).join(''));
    await this.#pingOld();
    this.#old.destroy();
    this.#finish(transport);
  }

  #finish(transport: NodeTransport): void {
    const held = this.#held ?? [];
    this.#held = null;
    if (transport.isClosed) {
      for (const pong of this.#pongs) pong.reject(new Error('the connection was lost'));
      return;
    }
    for (const pong of this.#pongs) void this.handler.flush(pong);
    for (const event of held) this.#fromNew(event);
  }

  #pingOld(): Promise<unknown> {
    const pong = deferred<void>();
    this.#pongs.push(pong);
    this.#old.write('PING\r\n');
    return this.#whileOldIsOpen(Promise.race([pong.catch(() => undefined), delay(PONG_MS, undefined, { ref: false })]));
  }

  #whileOldIsOpen(work: Promise<unknown>): Promise<unknown> {
    return Promise.race([work, this.#oldClosed]);
  }

  #parse(parser: Parser, bytes: Buffer): void {
    try {
      parser.parse(bytes);
    } catch {
      this.#old.destroy();
    }
  }

  /** The old server's errors and updates no longer describe the connection. */
  #fromOld(event: ParserEvent): void {
    if (event.kind === Kind.PING) this.#old.write('PONG\r\n');
    if (event.kind === Kind.PONG) this.#pongs.shift()?.resolve();
    if (event.msg === undefined) return;
    if (this.#doubled.has(event.msg.sid)) this.#delivered.add(event.msg, event.data);
    this.handler.push(event);
  }

  #fromNew(event: ParserEvent): void {
    const { msg, data } = event;
    if (msg === undefined || !this.#doubled.has(msg.sid)) return this.handler.push(event);
    if (this.#held !== null) {
      this.#held.push(event);
      return;
    }
    // [safety] A plain write has no request id, and must not arrive twice, however late its second copy is.
    const isCopy = this.#delivered.take(msg, data);
    if (!isCopy) this.handler.push(event);
  }
}

/** The messages of the old socket that the new one has not had. Their sizes spare most later messages the digest. */
class Delivered {
  readonly #countsBySize = new Map<number, Map<string, number>>();

  add(msg: MsgArg, data: Uint8Array = EMPTY): void {
    const counts = this.#countsBySize.get(msg.size) ?? new Map<string, number>();
    const digest = digestOf(msg, data);
    counts.set(digest, (counts.get(digest) ?? 0) + 1);
    this.#countsBySize.set(msg.size, counts);
  }

  /** False if it has no such message. */
  take(msg: MsgArg, data: Uint8Array = EMPTY): boolean {
    const counts = this.#countsBySize.get(msg.size);
    if (counts === undefined) return false;
    const digest = digestOf(msg, data);
    const count = counts.get(digest) ?? 0;
    if (count > 1) counts.set(digest, count - 1);
    else counts.delete(digest);
    if (counts.size === 0) this.#countsBySize.delete(msg.size);
    return count > 0;
  }
}

const digestOf = ({ sid, subject, reply = EMPTY }: MsgArg, data: Uint8Array): string =>
  createHash('sha256').update(`${sid} ${subject.length} `).update(subject).update(reply).update(data).digest('base64');
