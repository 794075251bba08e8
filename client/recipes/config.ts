/** Configuration as JSON under one key: validated at the start, then watched. An invalid value never takes effect. */
import { badRequest, QuorateError } from '../../common/api/errors.js';
import { fromText } from '../../common/base/bytes.js';
import { logFailure, logRejection, notify, warnIfSlow } from '../arguments/callbacks.js';
import { checkClient, hasMethods } from '../arguments/kinds.js';
import { type OptionKinds, optionsOf } from '../arguments/options.js';
import { type Closing, disposable } from '../disposable.js';
import type { CallOptions, Client, ResponseHeader } from '../types.js';
import { type Codec, isInvalid, jsonCodec } from '../values/codec.js';
import { InvalidValueError } from '../values/errors.js';
import { mirror } from '../values/mirror.js';
import { isSchema, type Schema } from '../values/schema.js';
import { toJson } from './records.js';
import { checkCallOptions } from '../arguments/option-names.js';
import { inOrder } from '../connection/send/ordered-writes.js';

/** Returns `value` as a configuration, or throws an error that says why it is invalid. */
export type Validate<T> = (value: unknown) => T;

/** Options of `openConfig`. */
export interface ConfigOptions<T> {
  /** Used until a valid configuration is written. Without it, a valid configuration must exist at the start. */
  readonly initial?: T | undefined;
  /** Called with each new valid configuration, and with the configuration of a restored cluster. */
  readonly onChange?: ((config: T) => void) | undefined;
  /**
   * Called when an invalid configuration is written, the key is deleted, or the watch fails. The last valid
   * configuration stays in effect. It also gets what `onChange` or `onInvalid` throws.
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
   * function, its result is stored. With a schema, its input is stored.
   */
  save(config: Input, options?: CallOptions): Promise<ResponseHeader>;
  /** Stops watching. */
  close(): void;
}

/** Reads the configuration under `key` and watches it. Rejects if there is no valid one at the start. */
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
  const { decode, encode } = isSchema(validator) ? jsonCodec(validator) : codecOf(validator);
  const ended = new AbortController();
  const signal = options.signal === undefined ? ended.signal : AbortSignal.any([options.signal, ended.signal]);
  const { notifyChange, reportUnusable, reportEnd } = createReporters(key, options);

  const steps = mirror(client, { key, prefix: false, decode, signal });
  const { value: start } = await steps.next();
  const stored = start?.changes[0]?.now;
  let current: Version<T> = { value: options.initial as T, modRevision: 0 };
  /** The cluster whose revision `current` has. Undefined after its history went back. */
  let currentCluster = start?.clusterId;
  if (stored !== undefined && !isInvalid(stored)) current = stored;
  else if (options.initial === undefined) throw unusableError(key, stored);
  else if (stored !== undefined) reportUnusable(stored);

  /** Only a newer version counts: a saved version arrives twice, from `save` and from the watch, in either order. */
  const accept = (next: Version<T>, clusterId: bigint): void => {
    if (clusterId === currentCluster && next.modRevision <= current.modRevision) return;
    current = next;
    currentCluster = clusterId;
    if (!signal.aborted) notifyChange(next.value);
  };

  const follow = async (): Promise<void> => {
    let watchedCluster = start?.clusterId;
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
  follow().catch((error: unknown) => {
    // Closing the client is not an error to report.
    if (!(error instanceof QuorateError) || error.code !== 'Canceled') reportEnd(error as Error);
  });

  const config: Omit<Config<T, unknown>, keyof Closing> = {
    get current() {
      return current.value;
    },
    get revision() {
      return current.modRevision;
    },
    save: async (given, call) => {
      checkCallOptions('kv.put', call);
      const text = await encode(given);
      if (!('value' in text)) throw new InvalidValueError(key, 0, text);
      // `current` gets what readers will decode, which a schema may have transformed.
      const read = await decode(fromText(text.value), key);
      if (!('value' in read)) throw new InvalidValueError(key, 0, read);
      const { header } = await inOrder(client, { name: key, call }, (next) => client.kv.put(key, text.value, next));
      accept({ value: read.value, modRevision: header.revision }, header.clusterId);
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

const ON_REJECTED = 'the onRejected of openConfig';

function createReporters<T>(key: string, options: ConfigOptions<T>) {
  const { onInvalid, onRejected } = options;
  const onFailure = onRejected ? (error: unknown) => onRejected(error as Error) : undefined;
  return {
    notifyChange: (config: T) => notify(`the onChange of ${key}`, () => options.onChange?.(config), onFailure),
    reportEnd: (error: Error) => notify(ON_REJECTED, () => onRejected?.(error)),
    /** `invalid` is undefined if the key was deleted. It throws what `onRejected` throws, which ends the opening. */
    reportUnusable: (invalid: InvalidValueError | undefined): void => {
      if (invalid !== undefined) notify(`the onInvalid of ${key}`, () => onInvalid?.(invalid), onFailure);
      if (invalid?.cause !== undefined && !onInvalid && !onRejected)
        logFailure(`the validator of ${key}`, invalid.cause);
      logRejection(ON_REJECTED, onRejected?.(unusableError(key, invalid)));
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
      const verdict = validate(config);
      // An await would give the caller time to change the value.
      const valid = hasMethods(verdict, 'then') ? await warnIfSlow('a validator', validate, verdict) : verdict;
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
