/** Clients of both APIs that watch over one stream, and may stop reading it. */
import assert from 'node:assert/strict';
import { toCreate } from '../../client/convert/requests.js';
import { ANONYMOUS } from '../../common/api/principal.js';
import { NO_WATCH_ID, type WatchMessage } from '../../common/api/watch-types.js';
import { MergedStream, type WatchSource } from '../../replica/nats-watches.js';
import type { Service } from '../../transport/etcd-api/service-types.js';
import type { WatchStream } from '../../transport/ports/client-api.js';
import { SlowStream } from '../transport/etcd-api/slow-stream.js';

interface Pair {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly mod_revision: number;
}

interface Response {
  readonly watch_id: number;
  readonly revision: number;
  readonly created: boolean;
  readonly canceled: boolean;
  readonly fragment: boolean;
  readonly pairs: readonly Pair[];
}

interface Watcher {
  readonly id: number;
  readonly prefix: string;
  readonly start_revision: number;
  readonly fragment: boolean;
}

interface Watched extends Watcher {
  state: 'new' | 'created' | 'canceled';
  isCancelSent: boolean;
  /** The revision that the server has said to be complete. */
  upTo: number;
  readonly events: string[];
}

type ClientStream = Pick<SlowStream<never>, 'isOpen' | 'isReading' | 'status' | 'readAgain' | 'close'>;

export const lineOf = ({ key, value, mod_revision }: Pair): string =>
  `${mod_revision} ${Buffer.from(key).toString()} ${value.length}`;

export abstract class WatchClient {
  readonly watchers = new Map<number, Watched>();
  readonly faults: string[] = [];
  abstract readonly stream: ClientStream;
  awaitsProgress = false;
  /** The values that were sent since the client stopped reading. */
  unread_bytes = 0;

  get live(): readonly Watcher[] {
    return [...this.watchers.values()].filter(({ isCancelSent }) => !isCancelSent);
  }

  create(watcher: Watcher): void {
    const upTo = watcher.start_revision - 1;
    this.watchers.set(watcher.id, { ...watcher, state: 'new', isCancelSent: false, upTo, events: [] });
    this.sendCreate(watcher);
  }

  cancel(id: number): void {
    const watcher = this.watchers.get(id) ?? assert.fail();
    watcher.isCancelSent = true;
    this.sendCancel(id);
  }

  requestProgress(): void {
    this.awaitsProgress = true;
    this.sendProgressRequest();
  }

  readAgain(): void {
    this.unread_bytes = 0;
    this.stream.readAgain();
  }

  protected abstract sendCreate(watcher: Watcher): void;
  protected abstract sendCancel(id: number): void;
  protected abstract sendProgressRequest(): void;

  /** The server would catch an exception, so faults are collected. */
  protected receive({ watch_id, revision, created, canceled, fragment, pairs }: Response): void {
    if (watch_id === NO_WATCH_ID && !canceled) return this.noteProgress(revision);
    const watcher = this.watchers.get(watch_id) ?? [...this.watchers.values()].find(({ state }) => state === 'new');
    if (watcher === undefined || watcher.state === 'canceled') return void this.faults.push(`${watch_id} has ended`);
    if (created !== (watcher.state === 'new')) this.faults.push(`${watch_id} is not created once, and first`);
    if (fragment && !watcher.fragment) this.faults.push(`${watch_id} takes no fragments`);
    if (pairs.some((pair) => pair.mod_revision <= watcher.upTo)) this.faults.push(`${watch_id} had ${watcher.upTo}`);

    watcher.state = canceled ? 'canceled' : 'created';
    watcher.events.push(...pairs.map(lineOf));
    if (!fragment) watcher.upTo = pairs.at(-1)?.mod_revision ?? watcher.upTo;
    if (!this.stream.isReading) for (const { value } of pairs) this.unread_bytes += value.length;
  }

  private noteProgress(revision: number): void {
    this.awaitsProgress = false;
    for (const watcher of this.watchers.values()) {
      if (watcher.state === 'created' && !watcher.isCancelSent) watcher.upTo = Math.max(watcher.upTo, revision);
    }
  }
}

const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');

interface EtcdResponse extends Response {
  readonly header: { readonly revision: number };
  readonly events: readonly { readonly kv: Pair }[];
}

export class EtcdClient extends WatchClient {
  readonly stream: SlowStream<EtcdResponse>;

  constructor(service: Service) {
    super();
    const types = { request: 'etcdserverpb.WatchRequest', response: 'etcdserverpb.WatchResponse' };
    this.stream = new SlowStream(service.streams['Watch'] ?? assert.fail(), types, (response) =>
      this.receive({ ...response, revision: response.header.revision, pairs: response.events.map(({ kv }) => kv) }),
    );
  }

  protected sendCreate({ id, prefix, start_revision, fragment }: Watcher): void {
    const { key, range_end } = toCreate(prefix, { prefix: true }).ranges[0] ?? assert.fail();
    const range = { key: base64(key), range_end: base64(range_end) };
    this.stream.send({ create_request: { ...range, watch_id: id, start_revision, fragment } });
  }

  protected sendCancel(watch_id: number): void {
    this.stream.send({ cancel_request: { watch_id } });
  }

  protected sendProgressRequest(): void {
    this.stream.send({ progress_request: {} });
  }
}

/** Watches at a replica over NATS. */
export class NatsClient extends WatchClient {
  readonly stream: ClientStream = {
    isOpen: true,
    isReading: true,
    status: undefined,
    readAgain: () => {
      this.stream.isReading = true;
      this.#acknowledge();
    },
    close: () => this.#merged.gone(),
  };
  readonly #merged: MergedStream;
  #number = 0;

  constructor(source: WatchSource, window_bytes: number) {
    super();
    const send = ({ number, responses }: WatchMessage): number => {
      if (!this.stream.isOpen) this.faults.push('a message follows the end of the stream');
      let bytes = 100;
      for (const response of responses) {
        const pairs = response.events.map(({ event }) => event.kv);
        this.receive({ ...response, watch_id: response.asked_id || (response.watch_ids[0] ?? 0), pairs });
        for (const { value } of pairs) bytes += value.length;
      }
      this.#number = number;
      source.clock.soon(() => this.#acknowledge());
      return bytes;
    };
    const stream: Partial<WatchStream> = { isOpen: true, send, close: () => void (this.stream.isOpen = false) };
    this.#merged = new MergedStream(source, stream as WatchStream, window_bytes);
    source.streams.add(this.#merged);
  }

  protected sendCreate({ id, prefix, start_revision, fragment }: Watcher): void {
    const create = { ...toCreate(prefix, { prefix: true }), watch_id: id, start_revision, fragment };
    this.#merged.received({ type: 'create', create }, ANONYMOUS);
  }

  protected sendCancel(watch_id: number): void {
    this.#merged.received({ type: 'cancel', watch_id }, ANONYMOUS);
  }

  protected sendProgressRequest(): void {
    this.#merged.received({ type: 'progress' }, ANONYMOUS);
  }

  #acknowledge(): void {
    const { isOpen, isReading } = this.stream;
    if (isOpen && isReading) this.#merged.received({ type: 'acknowledge', number: this.#number }, ANONYMOUS);
  }
}
