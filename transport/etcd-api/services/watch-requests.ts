/** Converts etcd's request to create a watcher to Quorate's. */
import { EMPTY, NUL } from '../../../common/base/bytes.js';
import { defaultWatch } from '../../../common/api/default-requests.js';
import type { WatchCreate } from '../../../common/api/watch-types.js';
import { type FieldBytes, type Int64, toCount } from '../int64.js';

export interface CreateMessage {
  readonly key: FieldBytes;
  readonly range_end: FieldBytes;
  readonly start_revision: Int64;
  readonly progress_notify: boolean;
  readonly filters: readonly number[];
  readonly prev_kv: boolean;
  readonly watch_id: Int64;
  readonly fragment: boolean;
}

const FILTERS = ['noput', 'nodelete'] as const;

/** A view would keep all that was read with it in memory for as long as the watcher lives. */
const copyOr = (bytes: FieldBytes, ifEmpty: Uint8Array): Uint8Array =>
  bytes.length === 0 ? ifEmpty : Uint8Array.from(bytes);

export function readCreate(message: CreateMessage): WatchCreate {
  return {
    ...defaultWatch({ key: copyOr(message.key, NUL), range_end: copyOr(message.range_end, EMPTY) }),
    start_revision: toCount(message.start_revision),
    prev_kv: message.prev_kv,
    filters: message.filters.flatMap((filter) => FILTERS[filter] ?? []),
    progress_notify: message.progress_notify,
  };
}
