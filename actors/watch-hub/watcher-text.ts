/** Names a watcher's client and keys for the inspection feed, as printable text of bounded length. */
import { readOrigin } from '../../common/api/origin.js';
import { toName } from '../../common/api/ranges.js';
import type { KeyRange } from '../../common/api/watch-types.js';
import { prefixEnd } from '../../common/base/bytes.js';
import { printable } from '../../common/text/escaping.js';
import { clientOf } from '../../common/traffic/top.js';
import { keySummary } from '../shared/entry-summary.js';
import type { WatcherRecord } from './session.js';

const USER_CHARACTERS_MAX = 40;

export function clientText({ origin = '', principal }: Pick<WatcherRecord, 'origin' | 'principal'>): string {
  const user = principal.type === 'user' ? `, user ${principal.name.slice(0, USER_CHARACTERS_MAX)}` : '';
  return printable(clientOf(readOrigin(origin)) + user);
}

export function rangesText(ranges: readonly KeyRange[]): string {
  const more = ranges.length > 1 ? ` and ${ranges.length - 1} more` : '';
  return ranges[0] === undefined ? '' : rangeText(ranges[0]) + more;
}

/** A longer key is shown shortened anyway, so its range is not tested for being a prefix. */
const PREFIX_BYTES_MAX = 1_024;

/** `key` for one key, `key*` for a prefix, `*` for all keys, `key …` for all from a key on, or else `key … end`. */
function rangeText({ key, range_end }: KeyRange): string {
  if (range_end.length === 0 || key.length > PREFIX_BYTES_MAX) return keySummary(key);
  const end = toName(range_end.subarray(0, PREFIX_BYTES_MAX + 1));
  const isOpenEnded = end === '\0';
  if (isOpenEnded) {
    const beginsAtFirstKey = ['', '\0'].includes(toName(key));
    return beginsAtFirstKey ? '*' : `${keySummary(key)} …`;
  }
  const isPrefix = end === toName(prefixEnd(key));
  return isPrefix ? `${keySummary(key)}*` : `${keySummary(key)} … ${keySummary(range_end)}`;
}
