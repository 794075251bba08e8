/** A live view: a map in memory of the keys below a prefix, which a watch keeps current. */
import { asQuorateError, badRequest, QuorateError } from '../../common/api/errors.js';
import { NUL } from '../../common/base/bytes.js';
import { notify } from '../arguments/callbacks.js';
import { checkClient, checkFunction } from '../arguments/kinds.js';
import { type OptionKinds, optionsOf } from '../arguments/options.js';
import { rejectAtCaller } from '../connection/caller-stack.js';
import { canceledError, onAbort, WAIT_OPTIONS, type WaitOptions } from '../connection/wait.js';
import { toBytes } from '../convert/requests.js';
import { fieldsAsJson, withJson } from '../convert/to-json.js';
import { type Closing, disposable } from '../convert/disposable.js';
import type { Bytes, Client } from '../types.js';
import { type Decode, decodeBytes, isInvalid, jsonCodec, keyText, textCodec, validating } from './codec.js';
import { type InvalidValueError, ViewTooLargeError } from './errors.js';
import { type Change, mirror, type Step } from './mirror.js';
import { checkSchema, isSchema, type Schema } from './schema.js';
import { ViewProgress } from './view-progress.js';
import type { View, ViewChange, ViewOptions } from './view-types.js';
import { clockOf } from '../hidden.js';

const DEFAULT_MAX_KEYS = 100_000;
const DEFAULT_MAX_BYTES = 64 * 1024 * 1024;
const INVALID_LOG_PAUSE_MS = 60_000;

/** How a view decodes its values. */
export type ViewForm = 'text' | 'json' | 'bytes';

type AllOptions = ViewOptions & { readonly schema?: Schema; readonly as?: ViewForm | undefined };

const OPTIONS: OptionKinds<AllOptions> = {
  schema: 'any',
  as: ['text', 'json', 'bytes'],
  maxKeys: 'number',
  maxBytes: 'number',
  signal: 'signal',
  keepLastValid: 'boolean',
  onInvalid: 'function',
  onListenerError: 'function',
};

/**
 * Reads the keys that begin with `prefix` into a map, and keeps that current through outages, compactions and restores.
 * Values are text, unless `as` says otherwise; with a `schema` the default is JSON. Rejects if the first read fails,
 * and with `ViewTooLargeError` if the keys exceed `maxKeys` or `maxBytes`.
 */
export function openView<T>(
  client: Client,
  prefix: Bytes,
  options: ViewOptions & { readonly schema: Schema<unknown, T>; readonly as?: ViewForm | undefined },
): Promise<View<T>>;
/** A view of JSON values. Nothing checks that they are of type `T`. */
export function openView<T = unknown>(
  client: Client,
  prefix: Bytes,
  options: ViewOptions & { readonly as: 'json' },
): Promise<View<T>>;
/** A view of values as bytes. */
export function openView(
  client: Client,
  prefix: Bytes,
  options: ViewOptions & { readonly as: 'bytes' },
): Promise<View<Uint8Array>>;
/** A view of values as text. */
export function openView(
  client: Client,
  prefix: Bytes,
  options?: ViewOptions & { readonly as?: 'text' | undefined },
): Promise<View<string>>;
export async function openView(client: Client, prefix: Bytes, options: AllOptions = {}): Promise<View<unknown>> {
  checkClient('openView', client);
  if (isSchema(options)) throw badRequest('client: a schema is given in place of the options; pass { schema }');
  options = optionsOf('openView', options, OPTIONS);
  const { schema, signal } = options;
  const as = options.as ?? (schema === undefined ? 'text' : 'json');
  const key = toBytes('the prefix', prefix);
  const decode = decoderOf(as, schema);
  const checkSize = createSizeCheck(keyText(key), options);
  if (signal?.aborted === true) throw canceledError(signal.reason);
  const progress = new ViewProgress(clockOf(client), async (until) => {
    const { header } = await client.kv.get(key.length === 0 ? NUL : key, { countOnly: true, signal: until });
    return header.revision;
  });
  const ended = new AbortController();
  const view = new LiveView(progress, ended, options);
  if (signal !== undefined) {
    const unhook = onAbort(signal, () => ended.abort(canceledError(signal.reason)));
    onAbort(ended.signal, unhook);
  }
  const onWatcher = progress.follow.bind(progress);
  let isOpen = false;
  const onFailure = (error: QuorateError): void => (isOpen ? view.fail(error) : ended.abort(error));
  const what = `the view of ${JSON.stringify(keyText(key))}`;
  const source = { what, key, prefix: true, decode, checkSize };
  const steps = mirror(client, { ...source, signal: ended.signal, failsFast: true, onWatcher, onFailure });
  void view.follow(steps, options.onInvalid ?? invalidValueLog(client, what));
  await progress.opened;
  isOpen = true;
  if (ended.signal.aborted) return rejectAtCaller(ended.signal.reason);
  return disposable(view, async () => view.close());
}

/** Logs few values, because there may be one for each key. */
function invalidValueLog(client: Client, what: string): ViewOptions['onInvalid'] {
  let quietUntil_ms = -Infinity;
  return ({ message }) => {
    const now_ms = clockOf(client).now_ms();
    if (now_ms < quietUntil_ms) return;
    quietUntil_ms = now_ms + INVALID_LOG_PAUSE_MS;
    console.error('%s; %s passes over it', message, what);
  };
}

function decoderOf(as: ViewForm, schema: Schema | undefined): Decode<unknown> {
  checkSchema(schema);
  if (as === 'json') return jsonCodec(schema).decode;
  return validating(as === 'text' ? textCodec.decode : decodeBytes, schema);
}

function createSizeCheck(prefix: string, { maxKeys = DEFAULT_MAX_KEYS, maxBytes = DEFAULT_MAX_BYTES }: ViewOptions) {
  for (const [name, bound] of Object.entries({ maxKeys, maxBytes })) {
    if (bound <= 0) throw badRequest(`client: ${name} is ${bound}; it must be above 0`);
  }
  return (keys: number, bytes: number): void => {
    if (keys > maxKeys) throw new ViewTooLargeError(prefix, 'maxKeys', maxKeys, keys);
    if (bytes > maxBytes) throw new ViewTooLargeError(prefix, 'maxBytes', maxBytes, bytes);
  };
}

/** `target` is a revision, a header, or a response that has one. */
function revisionIn(target: Parameters<View<unknown>['reached']>[0]): {
  revision: number;
  clusterId?: bigint | undefined;
} {
  const header = typeof target === 'object' && target && 'header' in target ? target.header : target;
  return typeof header === 'object' && header ? header : { revision: header };
}

type Listener<T> = Parameters<View<T>['onChange']>[0];

/** A real Map, so that it can be printed and copied like any Map. */
class LiveView<T> extends Map<string, T> implements Omit<View<T>, keyof Closing | 'forEach'> {
  readonly #invalid = new Map<string, InvalidValueError>();
  readonly #listeners = new Set<Listener<T>>();
  readonly #progress: ViewProgress;
  readonly #ended: AbortController;
  readonly #options: ViewOptions;
  readonly #failed = Promise.withResolvers<QuorateError>();

  constructor(progress: ViewProgress, ended: AbortController, options: ViewOptions) {
    super();
    this.#progress = progress;
    this.#ended = ended;
    this.#options = options;
    onAbort(ended.signal, () => progress.end(ended.signal.reason as QuorateError));
  }

  get revision(): number {
    return this.#progress.revision;
  }

  get stale(): boolean {
    return !this.#progress.isCurrent;
  }

  get invalid(): ReadonlyMap<string, InvalidValueError> {
    return this.#invalid;
  }

  get failed(): Promise<QuorateError> {
    return this.#failed.promise;
  }

  async reached(target: Parameters<View<T>['reached']>[0], options: WaitOptions = {}): Promise<void> {
    options = optionsOf('reached', options, WAIT_OPTIONS);
    const { revision, clusterId } = revisionIn(target);
    if (Number.isSafeInteger(revision))
      return this.#progress.reached(revision, options, clusterId).catch(rejectAtCaller);
    throw badRequest(`client: the revision is ${String(revision)}; it must be a whole number, or an awaited response`);
  }

  onChange(listener: Listener<T>): () => void {
    checkFunction('the listener of a view', listener);
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  close(): void {
    this.#ended.abort(new QuorateError('Canceled', 'quorate: the view is closed'));
  }

  /** A plain Map would come out as `{}`. */
  toJSON(): unknown {
    return fieldsAsJson(Object.fromEntries(this));
  }

  override set(): never {
    throw badRequest('client: a view is read-only; write with the client');
  }

  override getOrInsert(): never {
    return this.set();
  }

  override getOrInsertComputed(): never {
    return this.set();
  }

  override delete(): never {
    return this.set();
  }

  override clear(): never {
    return this.set();
  }

  /** The view cannot follow until its next step. */
  fail(error: QuorateError): void {
    this.#progress.fail(error);
    this.#failed.resolve(error);
  }

  /** Applies the mirror's steps until the view or the client is closed. Never rejects. */
  async follow(steps: AsyncIterable<Step<T>>, onInvalid: ViewOptions['onInvalid']): Promise<void> {
    try {
      for await (const { revision, clusterId, isNewHistory, changes } of steps) {
        if (this.#ended.signal.aborted) return;
        // No await from here to the listeners: readers see all of a step, or none of it.
        const applied = changes.map((change) => withJson(this.#apply(change)));
        this.#progress.advance(revision, clusterId, isNewHistory);
        for (const change of applied) if (change.type === 'invalid') this.#notify(onInvalid, change.error);
        if (applied.length > 0) for (const listener of [...this.#listeners]) this.#notify(listener, [...applied]);
      }
    } catch (error) {
      const failure = asQuorateError(error, 'Internal');
      this.#ended.abort(failure);
      this.fail(failure);
    }
  }

  /** Changes the map, and returns the change as listeners get it. */
  #apply({ key, revision, now, cause }: Change<T>): ViewChange<T> {
    const common = { key, revision, ...(this.has(key) && { previous: this.get(key) as T }) };
    this.#invalid.delete(key);
    if (now !== undefined && !isInvalid(now)) {
      super.set(key, now.value);
      return { type: 'put', value: now.value, ...common };
    }
    if (now === undefined || this.#options.keepLastValid !== true) super.delete(key);
    if (now === undefined) return { type: 'delete', ...common, ...(cause && { cause }) };
    this.#invalid.set(key, now);
    return { type: 'invalid', error: now, ...common };
  }

  #notify<Argument>(listener: ((argument: Argument) => unknown) | undefined, argument: Argument): void {
    notify('a listener of a view', () => listener?.(argument), this.#options.onListenerError ?? undefined);
  }
}
