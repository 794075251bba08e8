/** Configuration as JSON under one key: validated at the start, then watched. An invalid value never takes effect. */
import { QuorateError } from '../../machines/common/api/errors.js';
import type { CallOptions, Client, KeyValue, ResponseHeader } from '../types.js';
import { mapLiveView, type View } from './live-view.js';
import { textOf } from './reads.js';

/** Returns `value` as a configuration, or throws an error that says why it is invalid. */
export type Validate<T> = (value: unknown) => T;

export interface ConfigOptions<T> {
  /** Used until a valid configuration is written. Without it, one must exist at the start. */
  readonly initial?: T | undefined;
  /** Called with each new valid configuration. */
  readonly onChange?: ((config: T) => void) | undefined;
  /**
   * Called when an invalid configuration is written, the key is deleted, or the watch fails. The last valid
   * configuration stays in effect.
   */
  readonly onRejected?: ((error: Error) => void) | undefined;
  /** Stops watching. */
  readonly signal?: AbortSignal | undefined;
}

export interface Config<T> {
  /** The last valid configuration. */
  readonly current: T;
  /** The mod revision of `current`; 0 for `initial`. */
  readonly revision: number;
  /** Validates the configuration, and writes it. */
  save(config: T, options?: CallOptions): Promise<ResponseHeader>;
  close(): void;
}

/** Reads the configuration under `key` and watches it. Rejects if there is no valid one at the start. */
export async function openConfig<T>(
  client: Client,
  key: string,
  validate: Validate<T>,
  options: ConfigOptions<T> = {},
): Promise<Config<T>> {
  const ended = new AbortController();
  const signal = options.signal === undefined ? ended.signal : AbortSignal.any([options.signal, ended.signal]);
  const reject = options.onRejected ?? (() => undefined);
  let good: { readonly config: T; readonly revision: number } | undefined;
  let seen = 0;
  const views = mapLiveView(client, { key, prefix: false }, signal, (view) => statesOf(key, view));
  const [first] = ((await views.next()).value ?? []) as readonly State[];
  const accept = (kv: State): void => {
    if (kv === undefined || kv.modRevision === seen) return;
    seen = kv.modRevision;
    good = { config: parse(key, textOf(kv.value), validate), revision: kv.modRevision };
  };
  try {
    accept(first);
    if (good === undefined && options.initial === undefined) throw missing(key);
  } catch (error) {
    if (options.initial === undefined) {
      ended.abort();
      throw error;
    }
    reject(error as Error);
  }
  good ??= { config: options.initial as T, revision: 0 };
  follow().catch((error: unknown) => {
    // Closing the client is not an error to report.
    if (!(error instanceof QuorateError) || error.code !== 'Canceled') reject(error as Error);
  });

  async function follow(): Promise<void> {
    for await (const states of views) states.forEach(change);
  }
  function change(kv: State): void {
    try {
      const before = good?.revision;
      if (kv === undefined) throw missing(key);
      accept(kv);
      if (good !== undefined && good.revision !== before) options.onChange?.(good.config);
    } catch (error) {
      reject(error as Error);
    }
  }
  const last = () => good as { readonly config: T; readonly revision: number };
  return {
    get current() {
      return last().config;
    },
    get revision() {
      return last().revision;
    },
    save: async (config, call) => (await client.kv.put(key, JSON.stringify(validate(config)), call)).header,
    close: () => ended.abort(),
  };
}

/** The key's pair; undefined while there is none. */
type State = KeyValue | undefined;

/** Each change of a view counts: a good value may arrive together with the bad one that replaces it. */
const statesOf = (key: string, { kvs, events }: View): readonly State[] =>
  events.length === 0 ? [kvs.get(key)] : events.map(({ type, kv }) => (type === 'put' ? kv : undefined));

function parse<T>(key: string, text: string, validate: Validate<T>): T {
  try {
    return validate(JSON.parse(text));
  } catch (error) {
    const what = error instanceof Error ? error.message : String(error);
    throw new QuorateError('InvalidArgument', `quorate: the configuration ${key} is not usable: ${what}`, false, {
      cause: error,
    });
  }
}

const missing = (key: string): QuorateError =>
  new QuorateError('NotFound', `quorate: there is no configuration under ${key}`);
