/**
 * Keeps copies of the records that open pages show. Each is read once and then watched, so a poll costs the cluster the
 * same for any number of records.
 */
import { pause } from '../../client/connection/wait.js';
import { clockOf } from '../../client/hidden.js';
import { type Client, QuorateError, type Watcher } from '../../client/index.js';
import type { Decoded } from '../../client/values/codec.js';
import type { CopyOptions } from '../../client/values/copy.js';
import { mirror } from '../../client/values/mirror.js';
import { grouped } from '../../common/text/amounts.js';

const COPIES_MAX = 4;
const RECORDS_MAX = 500_000;
/** A copy that no page has asked for this long is dropped. */
const IDLE_MS = 60_000;
/** How long a poll waits for its copy to catch up, and how often it looks. */
const CATCH_UP_MS = 2_000;
const LOOK_MS = 20;

export class LiveCopies<Row> {
  /** By their first key, the most recently used last. */
  readonly #copies = new Map<string, LiveCopy<Row>>();

  constructor(private readonly client: Client) {}

  /** The records at `revision` or later. Undefined while they are being read for the first time. */
  async read(source: CopyOptions<Row>, revision: number): Promise<readonly Decoded<Row>[] | undefined> {
    const key = String(source.key);
    const copy = this.#copies.get(key) ?? new LiveCopy(this.client, source, () => this.#drop(key));
    this.#copies.delete(key);
    this.#copies.set(key, copy);
    for (const oldest of [...this.#copies.keys()].slice(0, -COPIES_MAX)) this.#drop(oldest);
    try {
      return await copy.read(revision);
    } finally {
      if (copy.hasFailed && this.#copies.get(key) === copy) this.#drop(key);
    }
  }

  #drop(key: string): void {
    this.#copies.get(key)?.close();
    this.#copies.delete(key);
  }
}

class LiveCopy<Row> {
  readonly #records = new Map<string, Decoded<Row>>();
  readonly #closed = new AbortController();
  #read_ms = 0;
  /** 0 until the first read is complete. */
  #revision = 0;
  #watcher: Watcher | undefined;
  #failure: Error | undefined;

  constructor(
    private readonly client: Client,
    source: CopyOptions<Row>,
    onIdle: () => void,
  ) {
    this.#untilIdle().then(onIdle, () => undefined);
    this.#follow(source).catch((error: Error) => (this.#failure = error));
  }

  get hasFailed(): boolean {
    return this.#failure !== undefined;
  }

  async read(revision: number): Promise<readonly Decoded<Row>[] | undefined> {
    const clock = clockOf(this.client);
    this.#read_ms = clock.now_ms();
    const until_ms = this.#read_ms + CATCH_UP_MS;
    while (this.#failure === undefined && this.#revision < revision && clock.now_ms() < until_ms) {
      // A watcher learns of the revisions of other keys only if it asks.
      this.#watcher?.requestProgress().catch(() => undefined);
      await pause(clock, LOOK_MS);
    }
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#revision === 0) return undefined;
    if (this.#revision < revision) throw new QuorateError('Unavailable', 'the inspector is behind the cluster');
    return [...this.#records.values()];
  }

  close(): void {
    this.#closed.abort();
  }

  /** Rejects if the copy is closed before that. */
  async #untilIdle(): Promise<void> {
    const clock = clockOf(this.client);
    const left_ms = (): number => this.#read_ms + IDLE_MS - clock.now_ms();
    await pause(clock, IDLE_MS, this.#closed.signal, 'background');
    while (left_ms() > 0) await pause(clock, left_ms(), this.#closed.signal, 'background');
  }

  async #follow(source: CopyOptions<Row>): Promise<void> {
    const onWatcher = (watcher: Watcher | undefined): void => {
      this.#watcher = watcher;
    };
    const options = { ...source, checkSize, onWatcher, failsFast: true, signal: this.#closed.signal };
    for await (const { revision, changes } of mirror(this.client, options)) {
      for (const { key, now } of changes) {
        if (now === undefined) this.#records.delete(key);
        else this.#records.set(key, now);
      }
      this.#revision = revision;
    }
  }
}

function checkSize(records: number): void {
  if (records <= RECORDS_MAX) return;
  const text = `there are ${grouped(records)} records, and the inspector follows at most ${grouped(RECORDS_MAX)}`;
  throw new QuorateError('OutOfRange', `${text}; use quoratectl tasks or quoratectl workflows`);
}
