/** Reads, writes and watches with typed values, over a client's calls with bytes. */
import { badRequest } from '../../common/api/errors.js';
import { compareBytes, concatBytes, NUL, prefixEnd } from '../../common/base/bytes.js';
import { describe } from '../arguments/kinds.js';
import { ownCopy, toBytes } from '../convert/requests.js';
import { BARE_PAIRS, withJson } from '../convert/to-json.js';
import { disposable } from '../disposable.js';
import { compare, op } from '../txn.js';
import type { Bytes, Client, GetOptions, Kv } from '../types.js';
import type { Watcher, WatchEvent } from '../watch-types.js';
import { all, type Codec, type Decode, decodeEntry, isInvalid, jsonCodec, keyText, textCodec } from './codec.js';
import { InvalidValueError } from './errors.js';
import type { Schema } from './schema.js';
import type { Entry, ValueEvent, ValueGetOptions, ValuePutOptions, Values } from './types.js';

type Untyped = Pick<Client, 'kv' | 'watch'>;

/** Adds `text` and `json` to a client's or a namespace's calls. */
export const withValues = (untyped: Untyped): Pick<Client, 'kv' | 'watch' | 'text' | 'json'> => ({
  ...untyped,
  text: createValues(untyped, textCodec),
  json: <T>(schema?: Schema<unknown, T>) => createValues(untyped, jsonCodec(schema)),
});

/** The options of `kv.get` that `list` and `get` do not take. */
const NOT_FOR_LIST = ['rangeEnd', 'fromKey', 'keysOnly', 'countOnly'];
const NOT_FOR_GET = ['prefix', ...NOT_FOR_LIST];

function createValues<T>({ kv, watch }: Untyped, { decode, encode }: Codec<T>): Values<T, unknown> {
  const entry = async (key: Bytes, options?: ValueGetOptions): Promise<Entry<T> | undefined> => {
    rejectOptions(options, NOT_FOR_GET, 'get reads one value: use list(prefix) or kv.get');
    const [found] = (await kv.get(key, options)).kvs;
    const decoded = found && (await decodeEntry(decode, found));
    if (decoded !== undefined && isInvalid(decoded)) throw decoded;
    return decoded && withJson(decoded);
  };
  const write = async <Result>(key: Bytes, value: unknown, send: (key: Bytes, text: string) => Promise<Result>) => {
    const keyBytes = toBytes('the key', ownCopy(key));
    const encoding = encode(value);
    // Without an await, the write keeps its place among the calls of this turn.
    const encoded = encoding instanceof Promise ? await encoding : encoding;
    if ('value' in encoded) return send(keyBytes, encoded.value);
    throw new InvalidValueError(keyText(keyBytes), 0, encoded);
  };
  return {
    entry,
    get: async (key, options) => (await entry(key, options))?.value,
    list: async (prefix, given) => {
      const { after, ...options } = given ?? {};
      rejectOptions(options, NOT_FOR_LIST, 'list reads the values below a prefix: use kv.get');
      const { header, kvs, more, count } = await getAfter(kv, prefix, after, options);
      const entries: Entry<T>[] = [];
      const invalid: InvalidValueError[] = [];
      for (const decoded of await all(kvs.map((found) => decodeEntry(decode, found)))) {
        if (isInvalid(decoded)) invalid.push(decoded);
        else entries.push(withJson(decoded));
      }
      const next = more ? kvs.at(-1)?.key : undefined;
      return withJson({ header, entries, invalid, more, count, ...(next && { next }) });
    },
    put: (key, value, options) => write(key, value, (bytes, text) => kv.put(bytes, text, options)),
    compareAndSet: (key, modRevision, value, options) =>
      write(key, value, (bytes, text) => putIf(kv, bytes, modRevision, text, options)),
    delete: (key, options) => kv.delete(key, options),
    watch: (key, options) => {
      const watcher = watch(key, options);
      const events = eventsOf(watcher, decode);
      const cancel = () => watcher.cancel();
      return disposable({ created: watcher.created, cancel, [Symbol.asyncIterator]: () => events }, cancel);
    },
  };
}

async function putIf(kv: Kv, key: Bytes, modRevision: number, text: string, options: ValuePutOptions | undefined) {
  if (!Number.isSafeInteger(modRevision) || modRevision < 0) {
    const given = typeof modRevision === 'number' ? modRevision : describe(modRevision);
    throw badRequest(`client: modRevision is ${given}; it must be that of the key's entry, or 0 for a missing key`);
  }
  const { timeoutMs, signal, member, ...put } = options ?? {};
  const { header, succeeded, responses } = await kv
    .txn()
    .if(compare.modRevision(key).equals(modRevision))
    .then(op.put(key, text, put))
    .commit({ timeoutMs, signal, member });
  const { lease, prevKv } = responses.find((response) => response.type === 'put') ?? {};
  return withJson({ header, succeeded, ...(lease !== undefined && { lease }), ...(prevKv && { prevKv }) });
}

/** The types exclude these options. Passed on from JavaScript, they would give a wrong result without an error. */
function rejectOptions(options: object | undefined, names: readonly string[], advice: string): void {
  const name = names.find((each) => (options as Record<string, unknown> | undefined)?.[each]);
  if (name !== undefined) throw badRequest(`client: ${name} is given, but ${advice}`);
}

/** Reads the keys that begin with `prefix`, and that follow `after` if it is given. The pairs have no `toJSON`. */
export function getAfter(
  kv: Kv,
  prefix: Bytes,
  after: Bytes | undefined,
  options: GetOptions & ValueGetOptions,
): ReturnType<Kv['get']> {
  const first = toBytes('the prefix', prefix);
  const from = after === undefined ? first : concatBytes([toBytes('after', after), NUL]);
  const bare = { ...options, [BARE_PAIRS]: true };
  if (compareBytes(from, first) <= 0) return kv.get(first, { ...bare, prefix: true });
  return kv.get(from, { ...bare, prefix: false, rangeEnd: prefixEnd(first) });
}

async function* eventsOf<T>(watcher: Watcher, decode: Decode<T>): AsyncGenerator<ValueEvent<T>> {
  for await (const { events, initial } of watcher) {
    for (const event of events) yield withJson(await eventOf(event, initial, decode));
  }
}

async function eventOf<T>(event: WatchEvent, initial: boolean, decode: Decode<T>): Promise<ValueEvent<T>> {
  const { kv, prevKv, cause } = event;
  const before = prevKv && (await decode(prevKv.value, keyText(kv.key)));
  const common = { revision: kv.modRevision, ...(before && 'value' in before && { previous: before.value }) };
  if (event.type === 'delete') return { type: 'delete', key: keyText(kv.key), cause, ...common };
  const decoded = await decodeEntry(decode, kv);
  if (isInvalid(decoded)) return { type: 'invalid', key: decoded.key, error: decoded, ...common };
  return { type: 'put', ...decoded, initial, ...common };
}
