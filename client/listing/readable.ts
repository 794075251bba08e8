/** Narrows a listing's range reads to what its user may read. The cluster denies a range with any unreadable key. */
import type { CallOptions, Client, GetOptions, GetResponse, KeyValue } from '../types.js';
import { isError } from '../../common/api/errors.js';
import { fromName, normalize, type Span, spanOf } from '../../common/api/ranges.js';
import { ROOT } from '../../common/auth/accounts.js';
import { NUL } from '../../common/base/bytes.js';

/** The reads of a listing: a count, or the first or last keys up to a limit. */
export type GetRange = (
  key: Uint8Array,
  options: GetOptions & CallOptions & { readonly rangeEnd: Uint8Array },
) => Promise<RangePart>;
type RangePart = Pick<GetResponse, 'header' | 'kvs' | 'more' | 'count'>;

export class Readable {
  /** The key ranges that the user may read, in order. Null: all keys. Undefined: not known yet. */
  #spans: readonly Span[] | null | undefined;

  /** `user` returns the name that the client is logged in with, if any. */
  constructor(
    private readonly client: Pick<Client, 'auth' | 'kv'>,
    private readonly user: () => string | undefined,
  ) {}

  /** Reloads the user's permissions. This needs a leader. Until there is one, the last known permissions apply. */
  async refresh(timeoutMs?: number): Promise<void> {
    const name = this.user();
    const { auth } = this.client;
    const roles =
      name === undefined
        ? [ROOT]
        : await auth.userGet(name, { timeoutMs }).then(({ roles }) => roles, rootIfAuthDisabled);
    if (roles.includes(ROOT)) {
      this.#spans = null;
      return;
    }
    const found = await Promise.all(roles.map((role) => auth.roleGet(role, { timeoutMs })));
    const granted = found.flatMap(({ perm }) => perm).filter(({ type }) => type !== 'write');
    this.#spans = normalize(granted.map(({ key, rangeEnd }) => ({ key, range_end: rangeEnd }))).map(spanOf);
  }

  /** Retries once after a denial: the permissions may have shrunk, or the client may just have logged in. */
  readonly get: GetRange = (key, options) =>
    this.#getWithin(key, options).catch(async (error: unknown) => {
      if (!isError(error, 'PermissionDenied')) throw error;
      await this.refresh(options.timeoutMs);
      return this.#getWithin(key, options);
    });

  /** Reads each readable part of the range, and joins the results. */
  readonly #getWithin: GetRange = async (key, options) => {
    if (this.#spans === undefined) await this.refresh(options.timeoutMs);
    const { kv } = this.client;
    if (this.#spans === null || this.#spans === undefined) return kv.get(key, options);
    const parts = intersect(this.#spans, spanOf({ key, range_end: options.rangeEnd }));
    const read = ({ from, to }: Span, limit?: number) =>
      kv.get(boundToKey(from), { ...options, rangeEnd: boundToKey(to), limit });
    // The response needs a header even if no part is readable, and every user may make this read.
    const { header } = await kv.get(NUL, {
      serializable: options.serializable,
      timeoutMs: options.timeoutMs,
      keysOnly: true,
      limit: 1,
    });
    if (options.countOnly === true) {
      const counts = await Promise.all(parts.map((part) => read(part)));
      return { header, kvs: [], more: false, count: counts.reduce((sum, { count }) => sum + count, 0) };
    }
    const kvs: KeyValue[] = [];
    const limit = options.limit ?? Number.MAX_SAFE_INTEGER;
    for (const part of options.sortOrder === 'descend' ? parts.reverse() : parts) {
      const found = await read(part, Math.max(1, limit - kvs.length));
      const space = limit - kvs.length;
      kvs.push(...found.kvs.slice(0, space));
      if (found.more || found.kvs.length > space) return { header, kvs, more: true, count: kvs.length };
    }
    return { header, kvs, more: false, count: kvs.length };
  };
}

/** The client's own user can be missing only while auth is disabled, and then it may read everything. */
function rootIfAuthDisabled(error: unknown): readonly string[] {
  if (isError(error, 'UserNotFound')) return [ROOT];
  throw error;
}

function intersect(spans: readonly Span[], wanted: Span): Span[] {
  const clipped = spans.map(({ from, to }) => ({
    from: from > wanted.from ? from : wanted.from,
    to: to < wanted.to ? to : wanted.to,
  }));
  return clipped.filter(({ from, to }) => from < to);
}

/** A span's bounds have one character for each byte. An open end is a character above 0xff, and NUL on the wire. */
const boundToKey = (bound: string): Uint8Array => (bound.charCodeAt(0) > 0xff ? NUL : fromName(bound));
