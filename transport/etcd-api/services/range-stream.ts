/** etcd 3.7's KV.RangeStream: a range that is read page by page at one revision, no faster than the client takes it. */
import { concatBytes, NUL } from '../../../common/base/bytes.js';
import type { Header, KeyValue, RangeRequest, RangeResult } from '../../../common/api/store-types.js';
import { errorOf, QuorateError } from '../../../common/api/errors.js';
import type { TakeTurn } from '../../../common/base/time-slices.js';
import type { Message } from '../schema.js';
import { resultOf, type ServiceContext } from '../service-context.js';
import { type Caller, noopListener, type StreamMethod } from '../service-types.js';
import { asQuorateError } from '../status-codes.js';
import { readFresh } from './fresh-reads.js';
import { type RangeMessage, readRange } from './kv-requests.js';
import { writePairs, writeRange } from './kv-responses.js';

/** The first page is short, because the size of the values is not known yet. */
const FIRST_PAGE_KEYS = 10;
const PAGE_KEYS_MAX = 4_096;
/** The most by which a page grows over the one before, and by which a refused one shrinks. */
const PAGE_FACTOR = 8;
/** The keys and values of a message, unless it has a single pair. Pages aim at three quarters of it. */
const MESSAGE_BYTES_MAX = 1024 * 1024;
const PAGE_BYTES = 0.75 * MESSAGE_BYTES_MAX;

export const rangeStreamMethod =
  (context: ServiceContext, turn: TakeTurn): StreamMethod =>
  (streaming) => {
    let closed = false;
    let resume = (): void => undefined;
    const sendAll = async (message: RangeMessage): Promise<void> => {
      for await (const range_response of responses(context, checked(readRange(message)), streaming)) {
        await turn();
        if (!streaming.send({ range_response }) && !closed) await new Promise<void>((resolve) => (resume = resolve));
        if (closed) return;
      }
      streaming.end();
    };
    return {
      ...noopListener,
      received: (message: RangeMessage) =>
        void sendAll(message).catch((error: unknown) => streaming.end(asQuorateError(error))),
      drained: () => resume(),
      closed: () => {
        closed = true;
        resume();
      },
    };
  };

/** Refuses what etcd refuses, in its words. */
function checked(range: RangeRequest): RangeRequest {
  const unsupported = (what: string) => new QuorateError('Unimplemented', `RangeStream does not support ${what}`);
  if (range.key.length === 0) throw errorOf('EmptyKey');
  const isByKey = range.sort_target === 'key' && range.sort_order === 'ascend';
  if (range.sort_order !== 'none' && !isByKey) throw unsupported('custom sort orders');
  const filters = [
    range.min_mod_revision,
    range.max_mod_revision,
    range.min_create_revision,
    range.max_create_revision,
  ];
  if (filters.some((revision) => revision !== 0)) throw unsupported('revision filters');
  return range;
}

/** Merged, these are the response of Range. Only the last one has the header, `more` and `count`. */
async function* responses(context: ServiceContext, range: RangeRequest, caller: Caller): AsyncGenerator<Message, void> {
  // Pages follow the order of keys, so any other order takes one read.
  if (range.sort_target !== 'key') return yield* lastResponses(context, await read(context, range, caller));
  const limit = range.limit > 0 ? range.limit : Infinity;
  let page = await readPage(context, { ...range, limit: Math.min(limit, FIRST_PAGE_KEYS) }, caller);
  const { header, count } = page;
  const matching = range.count_only ? 0 : count;
  // [safety] All pages show the revision of the first, which is the same at every member: they need no quorum.
  const pinned = { ...range, revision: range.revision > 0 ? range.revision : page.revision, serializable: true };
  for (let left = Math.min(limit, matching) - page.kvs.length; left > 0; left -= page.kvs.length) {
    for (const kvs of inMessages(page.kvs)) yield { kvs };
    const key = concatBytes([(page.kvs.at(-1) as KeyValue).key, NUL]);
    page = await readPage(context, { ...pinned, key, limit: Math.min(left, nextPageKeys(page.kvs)) }, caller);
    // [safety] A gateway goes on with a cluster that has replaced its own, where the revision means something else.
    if (page.header.cluster_id !== header.cluster_id) throw errorOf('ClusterIDMismatch');
  }
  yield* lastResponses(context, { ...page, header, more: limit < matching, count });
}

function* lastResponses(context: ServiceContext, page: Page): Generator<Message, void> {
  const last = inMessages(page.kvs);
  for (const kvs of last.slice(0, -1)) yield { kvs };
  const summary = writeRange(context.header(page.header), { ...page, kvs: [] });
  yield { ...summary, kvs: last.at(-1) };
}

interface Page extends RangeResult {
  readonly header: Header;
}

async function read(context: ServiceContext, body: RangeRequest, caller: Caller): Promise<Page> {
  const answered = await readFresh(context, { op: 'kv.range', body }, caller);
  return { ...resultOf(answered, 'kv.range'), header: answered.header };
}

/** Asks for fewer keys if their values turn out to be more than one read may return. */
async function readPage(context: ServiceContext, body: RangeRequest, caller: Caller): Promise<Page> {
  try {
    return await read(context, body, caller);
  } catch (error) {
    if (body.limit === 1 || asQuorateError(error).code !== 'ResourceExhausted') throw error;
    return readPage(context, { ...body, limit: Math.ceil(body.limit / PAGE_FACTOR) }, caller);
  }
}

const bytesOf = ({ key, value }: KeyValue): number => key.length + value.length;

function nextPageKeys(kvs: readonly KeyValue[]): number {
  const bytes = kvs.reduce((sum, kv) => sum + bytesOf(kv), 0);
  return Math.min(PAGE_KEYS_MAX, Math.ceil(kvs.length * Math.min(PAGE_FACTOR, PAGE_BYTES / bytes)));
}

function inMessages(kvs: readonly KeyValue[]): readonly unknown[] {
  const messages: KeyValue[][] = [];
  let space = 0;
  for (const kv of kvs) {
    if (bytesOf(kv) > space) {
      messages.push([]);
      space = MESSAGE_BYTES_MAX;
    }
    messages.at(-1)?.push(kv);
    space -= bytesOf(kv);
  }
  return messages.map(writePairs);
}
