/** Configuration as JSON under one key: validated at the start, then watched. An invalid value never takes effect. */
import { badRequest, QuorateError } from '../../common/api/errors.js';
import { fromText } from '../../common/base/bytes.js';
import { logRejection, notify, warnIfSlow } from '../arguments/callbacks.js';
import { checkClient, hasMethods } from '../arguments/kinds.js';
import { type OptionKinds, optionsOf } from '../arguments/options.js';
import { canceledError, unlessAborted } from '../connection/wait.js';
import { type Closing, disposable } from '../convert/disposable.js';
import type { CallOptions, Client, ResponseHeader } from '../types.js';
import { type Codec, type Decode, decodeEntry, isInvalid, jsonCodec } from '../values/codec.js';
import { InvalidValueError } from '../values/errors.js';
import { parse } from '../values/json.js';
import { mirror } from '../values/mirror.js';
import { isSchema, type Schema } from '../values/schema.js';
import { toJson } from './records.js';
import { callOptionsOf } from '../arguments/option-names.js';
import { Scope } from '../scope/scope.js';

/** Returns `value` as a configuration, or throws an error that says why it is invalid. */
export type Validate<T> = (value: unknown) => T;

/** Options of `openConfig`. */
export interface ConfigOptions<T> {
  /** Used if the key is missing at the start, until a valid configuration is written. Never for an invalid value. */
  readonly initial?: T | undefined;
  /** Called with each new valid configuration, and with the configuration of a restored cluster. */
  readonly onChange?: ((config: T) => void) | undefined;
  /**
   * Called when an invalid configuration is written, the key is deleted, or the watch fails and is tried again. The
   * last valid configuration stays in effect. It also gets what `onChange` or `onInvalid` throws. Default: the log.
   */
  readonly onRejected?: ((error: Error) => void) | undefined;
  /** Called for each invalid value that is passed over, as in `openView`, and before `onRejected`. */
  readonly onInvalid?: ((error: InvalidValueError) => void) | undefined;
  /** Stops watching. */
  readonly signal?: AbortSignal | undefined;
}

const OPTIONS: OptionKinds<ConfigOptions<unknown>> = {
  initial: 'any',
  onChange: 'function',
  onRejected: 'function',
  onInvalid: 'function',
  signal: 'signal',
};

/** `await using` closes it. */
export interface Config<T, Input = T> extends Closing {
  /** The last valid configuration. */
  readonly current: T;
  /** The mod revision of `current`; 0 for `initial`. */
  readonly revision: number;
  /**
   * Validates the configuration and writes it; `current` is then this version or a later one. With a validating
   * function, its result is stored. With a schema, its input is stored. Concurrent saves are written in the order of
   * their calls.
   */
  save(config: Input, options?: CallOptions): Promise<ResponseHeader>;
  /** Stops watching. */
  close(): void;
}

/**
 * Reads the configuration under `key` and watches it. If the stored value is invalid, it begins with the last valid
 * value in the key's history. Rejects if there is none, or if the key is missing and there is no `initial`.
 */
export function openConfig<Input, T>(
  client: Client,
  key: string,
  schema: Schema<Input, T>,
  options?: ConfigOptions<NoInfer<T>>,
): Promise<Config<T, Input>>;
/** Opens a configuration with a function that validates, which may be async. */
export function openConfig<T>(
  client: Client,
  key: string,
  validate: Validate<T | Promise<T>>,
  options?: ConfigOptions<T>,
): Promise<Config<T>>;
export async function openConfig<T>(
  client: Client,
  key: string,
  validator: Schema<unknown, T> | Validate<T | Promise<T>>,
  options: ConfigOptions<T> = {},
): Promise<Config<T, unknown>> {
  checkClient('openConfig', client, key);
  options = optionsOf('openConfig', options, OPTIONS);
  const codec = isSchema(validator) ? jsonCodec(validator) : codecOf(validator);
  const { decode } = codec;
  const ended = new AbortController();
  const signal = options.signal === undefined ? ended.signal : AbortSignal.any([options.signal, ended.signal]);
  const scope = Scope.until(client, signal);
  const what = `the configuration ${JSON.stringify(String(key))}`;
  const { notifyChange, reportUnusable, reportFailure } = createReporters(key, options);

  const steps = mirror(client, { what, key, prefix: false, decode, signal, onFailure: reportFailure });
  const { value: start } = await steps.next();
  if (start === undefined) throw canceledError(signal.reason);
  const stored = start.changes[0]?.now;
  const initial = options.initial === undefined ? undefined : { value: options.initial, modRevision: 0 };
  const invalid = stored !== undefined && isInvalid(stored) ? stored : undefined;
  let first: Version<T> | undefined = initial;
  if (stored !== undefined) first = isInvalid(stored) ? await lastValidBefore(scope, stored, decode) : stored;
  if (first === undefined) throw unusableError(key, invalid);
  if (invalid !== undefined) reportUnusable(invalid);
  let current = first;
  /** The cluster whose revision `current` has. Undefined after its history went back. */
  let currentCluster: bigint | undefined = start.clusterId;

  /** Only a newer version counts: a saved version arrives twice, from `save` and from the watch, in either order. */
  const accept = (next: Version<T>, clusterId: bigint): void => {
    if (clusterId === currentCluster && next.modRevision <= current.modRevision) return;
    current = next;
    currentCluster = clusterId;
    if (!signal.aborted) notifyChange(next.value);
  };

  const follow = async (): Promise<void> => {
    let watchedCluster = start.clusterId;
    for await (const { changes, clusterId, isNewHistory } of steps) {
      if (signal.aborted) return;
      // The same cluster was restored to older data, so a lower revision may now be the newer version.
      const wentBack = isNewHistory && clusterId === watchedCluster;
      if (wentBack) currentCluster = undefined;
      watchedCluster = clusterId;
      // Each change counts: a valid value may arrive together with the invalid value that replaces it.
      for (const { now } of changes) {
        if (now === undefined || isInvalid(now)) notify(ON_REJECTED, () => reportUnusable(now));
        else accept(now, clusterId);
      }
    }
  };
  // Only the end of the client ends the steps, and that is not an error to report.
  follow().catch(() => undefined);

  const write = createWriter(client, key, codec);
  const config: Omit<Config<T, unknown>, keyof Closing> = {
    get current() {
      return current.value;
    },
    get revision() {
      return current.modRevision;
    },
    save: async (given, call) => {
      const { value, header } = await write(given, callOptionsOf('save', call));
      accept({ value, modRevision: header.revision }, header.clusterId);
      return header;
    },
    close: () => ended.abort(),
  };
  return disposable(config, async () => config.close());
}

/** A valid configuration, and the revision at which it was written. */
interface Version<T> {
  readonly value: T;
  readonly modRevision: number;
}

/** Bounds the search for a valid value. */
const EARLIER_VALUES_MAX = 100;

/**
 * The value that running processes have kept. The search ends at a compaction, and at a deletion, which has withdrawn
 * the values before it.
 */
async function lastValidBefore<T>(
  scope: Scope,
  invalid: InvalidValueError,
  decode: Decode<T>,
): Promise<Version<T> | undefined> {
  let revision = invalid.revision - 1;
  for (let left = EARLIER_VALUES_MAX; left > 0 && revision > 0;) {
    const reading = scope.send(({ kv }, call) => kv.history(invalid.key, { revision, limit: left, ...call }));
    const page = await reading.catch(() => undefined);
    if (scope.signal.aborted) throw canceledError(scope.signal.reason);
    if (page === undefined) return undefined;
    for (const { type, kv } of page.events) {
      if (type === 'delete') return undefined;
      const decoded = await decodeEntry(decode, kv);
      if (!isInvalid(decoded)) return decoded;
    }
    left -= page.events.length;
    revision = page.more ? page.nextRevision : 0;
  }
  return undefined;
}

/** Returns a function that validates a configuration and writes it, after those of the earlier calls. */
function createWriter<T>(client: Client, key: string, { encode, decode }: Codec<T>) {
  const prepare = async (given: unknown) => {
    const text = await encode(given);
    if (!('value' in text)) throw new InvalidValueError(key, 0, text);
    // `current` gets what readers will decode, which a schema may have transformed.
    const read = await decode(fromText(text.value), key);
    if (!('value' in read)) throw new InvalidValueError(key, 0, read);
    return { text: text.value, value: read.value };
  };
  /** Resolves when all earlier writes are sent or given up. Their validators may finish in any order. */
  let earlierSent: Promise<unknown> = Promise.resolve();
  return async (given: unknown, call: CallOptions) => {
    const turn = earlierSent;
    const sent = Promise.withResolvers<void>();
    earlierSent = turn.then(() => sent.promise);
    try {
      const ready = Promise.all([prepare(given), turn]);
      const limits = { timeoutMs: call.timeoutMs || undefined, signal: call.signal };
      const [{ text, value }] = await Scope.ofWait(client, 'the configuration was not validated', limits, (scope) =>
        unlessAborted(ready, scope.signal),
      );
      const scope = Scope.ofCall(client, call).with({ line: key });
      const writing = scope.send(({ kv }, options) => kv.put(key, text, options));
      sent.resolve();
      return { value, header: (await writing).header };
    } finally {
      sent.resolve();
    }
  };
}

const ON_REJECTED = 'the onRejected of openConfig';

function createReporters<T>(key: string, options: ConfigOptions<T>) {
  const { onInvalid, onRejected } = options;
  const onFailure = onRejected ? (error: unknown) => onRejected(error as Error) : undefined;
  return {
    notifyChange: (config: T) => notify(`the onChange of ${key}`, () => options.onChange?.(config), onFailure),
    reportFailure: (error: Error) => notify(ON_REJECTED, () => onRejected?.(error)),
    /** `invalid` is undefined if the key was deleted. It throws what `onRejected` throws, which ends the opening. */
    reportUnusable: (invalid: InvalidValueError | undefined): void => {
      if (invalid !== undefined) notify(`the onInvalid of ${key}`, () => onInvalid?.(invalid), onFailure);
      const error = unusableError(key, invalid);
      if (onRejected) logRejection(ON_REJECTED, onRejected(error));
      else if (invalid === undefined || !onInvalid)
        console.error('%s; the last valid value stays in effect', error.message);
    },
  };
}

/** The codec for a validating function. Its `encode` rejects with the error that the function throws. */
function codecOf<T>(validate: Validate<T | Promise<T>>): Codec<T> {
  if (typeof validate !== 'function') {
    throw badRequest(`client: the validator is ${typeof validate}; it must be a function or a Standard Schema`);
  }
  const schema: Schema<unknown, T> = {
    '~standard': { validate: async (value) => ({ value: await validate(value) }) },
  };
  return {
    decode: jsonCodec(schema).decode,
    encode: async (config) => {
      let valid = validate(config);
      if (hasMethods(valid, 'then')) {
        // The caller may change `config` during an await, so only the verdict on a copy counts.
        Promise.resolve(valid).catch(() => undefined);
        const copy: unknown = config === undefined ? config : parse(toJson(config, 'a configuration'));
        valid = await warnIfSlow('a validator', validate, validate(copy));
      }
      const value = toJson(valid, 'a configuration') as string | undefined;
      return value === undefined ? { reason: 'the validator returned nothing; it must return the value' } : { value };
    },
  };
}

function unusableError(key: string, found: InvalidValueError | undefined): QuorateError {
  if (found === undefined) return new QuorateError('NotFound', `quorate: there is no configuration under ${key}`);
  const message = `quorate: the configuration ${key} is not usable: ${found.reason}`;
  return new QuorateError('InvalidArgument', message, false, { cause: found.cause ?? found });
}
