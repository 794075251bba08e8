/** A stream of the etcd API as a server opens it, for a client that may stop reading. */
import { ANONYMOUS } from '../../../common/api/principal.js';
import type { ClusterPort } from '../../../transport/etcd-api/cluster-port.js';
import { newConnection } from '../../../transport/etcd-api/connections.js';
import { fromJson } from '../../../transport/etcd-api/json/json-codec.js';
import { messageType } from '../../../transport/etcd-api/schema.js';
import type { StreamListener, StreamMethod } from '../../../transport/etcd-api/service-types.js';

export interface StreamTypes {
  readonly request: string;
  readonly response: string;
}

export class SlowStream<Response> {
  isOpen = true;
  isReading = true;
  /** Set if the server has ended the stream: `OK`, or the error's message. */
  status: string | undefined;
  readonly #listener: StreamListener;
  readonly #unread: (() => void)[] = [];
  #isPaused = false;
  #needsDrain = false;

  constructor(
    method: StreamMethod,
    private readonly types: StreamTypes,
    receive: (response: Response) => void,
    requireLeader = false,
  ) {
    const type = messageType(types.response);
    const take = (bytes: Uint8Array): boolean => {
      if (this.isOpen) receive(type.toObject(type.decode(bytes), { longs: Number, defaults: true }) as Response);
      this.#needsDrain ||= !this.isReading;
      return this.isReading;
    };
    this.#listener = method({
      principal: ANONYMOUS,
      remaining_ms: Infinity,
      requireLeader,
      connection: newConnection(),
      signal: new AbortController().signal,
      send: (message) => take(message instanceof Uint8Array ? message : type.encode(message).finish()),
      sendInSteps: (head, items) => [take(Buffer.concat([head, ...items]))],
      pause: () => void (this.#isPaused = true),
      resume: () => {
        this.#isPaused = false;
        queueMicrotask(() => this.#deliver());
      },
      end: (error) => {
        if (this.isOpen) this.status = error?.message ?? 'OK';
        this.close();
      },
    });
  }

  send(request: object): void {
    this.#unread.push(() => this.#listener.received(fromJson(this.types.request, request) as never));
    this.#deliver();
  }

  /** The client sends no more. */
  finish(): void {
    this.#unread.push(() => this.#listener.finished());
    this.#deliver();
  }

  readAgain(): void {
    this.isReading = true;
    if (!this.#needsDrain || !this.isOpen) return;
    this.#needsDrain = false;
    this.#listener.drained();
  }

  close(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.#listener.closed();
  }

  #deliver(): void {
    while (this.isOpen && !this.#isPaused && this.#unread.length > 0) this.#unread.shift()?.();
  }
}

/** Keeps the port's watchers in `open` until they end. */
export function trackingWatchers(port: ClusterPort, open: Set<object>): ClusterPort {
  const watch: ClusterPort['watch'] = (create, principal, listener) => {
    const ended = listener.ended.bind(listener);
    listener.ended = (end) => {
      open.delete(listener);
      ended(end);
    };
    open.add(listener);
    const watcher = port.watch(create, principal, listener);
    return {
      get revision() {
        return watcher.revision;
      },
      pause: (why) => watcher.pause(why),
      resume: () => watcher.resume(),
      requestProgress: (from) => watcher.requestProgress(from),
      cancel: () => {
        open.delete(listener);
        watcher.cancel();
      },
    };
  };
  return { ...port, watch };
}
