/** Reads, writes and watches with typed values, over a client's calls with bytes. */
import { badRequest } from '../../common/api/errors.js';
import { compareBytes, concatBytes, isNul, NUL } from '../../common/base/bytes.js';
import type { KeyRange } from '../../common/api/watch-types.js';
import { shownNumber } from '../arguments/numbers.js';
import { CALL_OPTIONS, SELECTION_OPTIONS, WRITE_OPTIONS } from '../arguments/option-names.js';
import { checkOptions, type OptionKinds, optionsOf } from '../arguments/options.js';
import { rangeOf, toBytes } from '../convert/requests.js';
import { copyOf } from '../convert/responses.js';
import { withJson } from '../convert/to-json.js';
import { withHidden } from '../hidden.js';
import { disposable } from '../convert/disposable.js';
import { compare, op } from '../txn.js';
import type { Bytes, Client, GetOptions, Kv } from '../types.js';
import type { Watcher, WatchEvent } from '../watch-types.js';
import { all, type Codec, type Decode, decodeEntry, isInvalid, jsonCodec, keyText, textCodec } from './codec.js';
import { InvalidValueError } from './errors.js';
import type { Schema } from './schema.js';
import type { Entry, ListOptions, ValueEvent, ValueGetOptions, ValuePutOptions, Values } from './types.js';

type Untyped = Pick<Client, 'kv' | 'watch'>;

/** Adds `text` and `json` to a client's or a namespace's calls. */
export const withValues = (untyped: Untyped): Pick<Client, 'kv' | 'watch' | 'text' | 'json'> => ({
  ...untyped,
  text: createValues(untyped, textCodec),
  json: <T>(schema?: Schema<unknown, T>) => createValues(untyped, jsonCodec(schema)),
});

const GET: OptionKinds<ValueGetOptions> = { revision: 'number', serializable: 'boolean', ...CALL_OPTIONS };
const LIST: OptionKinds<ListOptions> = { after: 'bytes', ...SELECTION_OPTIONS, ...CALL_OPTIONS };
const PUT: OptionKinds<ValuePutOptions> = { ...WRITE_OPTIONS, ...CALL_OPTIONS };

type Send<Result> = (key: Bytes, text: string, options: ValuePutOptions | undefined) => Promise<Result>;

function createValues<T>({ kv, watch }: Untyped, { decode, encode }: Codec<T>): Values<T, unknown> {
  const entry = async (key: Bytes, options?: ValueGetOptions): Promise<Entry<T> | undefined> => {
    checkOptions('get', options, GET);
    const [found] = (await kv.get(key, options)).kvs;
    const decoded = found && (await decodeEntry(decode, found));
    if (decoded !== undefined && isInvalid(decoded)) throw decoded;
    return decoded && withJson(decoded);
  };
  const write = async <Result>(key: Bytes, value: unknown, given: ValuePutOptions | undefined, send: Send<Result>) => {
    const keyBytes = toBytes('the key', key);
    checkOptions('put', given, PUT);
    const encoding = encode(value);
    const options = encoding instanceof Promise ? { ...given } : given;
    // Without an await, the write keeps its place among the calls of this turn.
    const encoded = encoding instanceof Promise ? await encoding : encoding;
    if ('value' in encoded) return send(keyBytes, encoded.value, options);
    throw new InvalidValueError(keyText(keyBytes), 0, encoded);
  };
  return {
    entry,
    get: async (key, options) => (await entry(key, options))?.value,
    list: async (prefix, given) => {
      const { after, ...options } = optionsOf('list', given, LIST);
      const { header, kvs, more, count } = await getAfter(kv, prefix, after, options);
      const entries: Entry<T>[] = [];
      const invalid: InvalidValueError[] = [];
      for (const decoded of await all(kvs.map((found) => decodeEntry(decode, found)))) {
        if (isInvalid(decoded)) invalid.push(decoded);
        else entries.push(withJson(decoded));
      }
      const next = more ? kvs.at(-1)?.key : undefined;
      return withJson({ header, entries, invalid, more, count, ...(next && { next: copyOf(next) }) });
    },
    put: (key, value, options) => write(key, value, options, (bytes, text, copied) => kv.put(bytes, text, copied)),
    compareAndSet: (key, modRevision, value, options) =>
      write(key, value, options, (bytes, text, copied) => putIf(kv, bytes, modRevision, text, copied)),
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
    const given = shownNumber(modRevision);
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

/**
 * Reads the keys that begin with `prefix`, and that follow `after` in the order of the options if it is given. The
 * pairs have no `toJSON`.
 */
export function getAfter(
  kv: Kv,
  prefix: Bytes,
  after: Bytes | undefined,
  options: GetOptions & ValueGetOptions,
): ReturnType<Kv['get']> {
  const bare = withHidden(options, { barePairs: true });
  if (after === undefined) return kv.get(prefix, { ...bare, prefix: true });
  const { sortTarget = 'key', sortOrder } = options;
  if (sortTarget !== 'key') {
    const remedy = 'page in the order of the keys, or read the sorted list without after';
    throw badRequest(`client: after names a key, so it cannot continue a list sorted by "${sortTarget}"; ${remedy}`);
  }
  const rest = sortOrder === 'descend' ? keysBelow : keysAbove;
  const { key, range_end } = rest(rangeOf(prefix, { prefix: true }), toBytes('after', after));
  return kv.get(key, { ...bare, rangeEnd: range_end });
}

function keysAbove(range: KeyRange, after: Uint8Array): KeyRange {
  const next = concatBytes([after, NUL]);
  return compareBytes(next, range.key) > 0 ? { ...range, key: next } : range;
}

function keysBelow(range: KeyRange, after: Uint8Array): KeyRange {
  if (compareBytes(after, range.key) <= 0) {
    // An empty range. As its end, the range's own key could mean "to the last key".
    const second = concatBytes([range.key, NUL]);
    return { key: second, range_end: second };
  }
  const endsEarlier = isNul(range.range_end) || compareBytes(after, range.range_end) < 0;
  return endsEarlier ? { ...range, range_end: after } : range;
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
