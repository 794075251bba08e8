/** Converts the caller's watch options to the request that creates a watcher. */
import { badRequest } from '../../common/api/errors.js';
import { limits } from '../../common/limits.js';
import { defaultWatch } from '../../common/api/default-requests.js';
import { WATCH_FILTERS, type WatchCreate } from '../../common/api/watch-types.js';
import { listOf, objectOf } from '../arguments/kinds.js';
import { RANGE_OPTIONS, WATCH_OPTIONS } from '../arguments/option-names.js';
import { checkOptions, type OptionNames } from '../arguments/options.js';
import { rangeOf, whole } from './requests.js';
import type { Bytes } from '../types.js';
import type { WatchOptions, WatchRange } from '../watch-types.js';

const WATCH_RANGE: OptionNames<WatchRange> = { key: true, ...RANGE_OPTIONS };

export function toCreate(key: Bytes, options: WatchOptions): WatchCreate {
  checkOptions('watch', objectOf('the options argument of watch', options), WATCH_OPTIONS);
  const filters = listOf('filters', options.filters ?? []);
  for (const filter of filters) {
    if (!WATCH_FILTERS.includes(filter)) {
      throw badRequest(`client: filter ${JSON.stringify(filter)} given; it must be one of ${WATCH_FILTERS.join(', ')}`);
    }
  }
  const others = listOf('ranges', options.ranges ?? []);
  if (others.length >= limits.watch_ranges_max) {
    throw badRequest(`client: ${others.length} ranges given; at most ${limits.watch_ranges_max} go in one watcher`);
  }
  for (const range of others) checkOptions('a range of watch', range, WATCH_RANGE);
  const first = rangeOf(key, options);
  return {
    ...defaultWatch(first),
    ranges: [first, ...others.map((range) => rangeOf(range.key, range))],
    start_revision: whole('startRevision', options.startRevision),
    prev_kv: options.prevKv === true,
    filters,
    progress_notify: options.progressNotify === true,
    initial_state: options.initialState === true,
  };
}
