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

/** A longer key is cut before its end is shown, so it need not be compared with the end of its range. */
const PREFIX_BYTES_MAX = 1_024;

function rangeText({ key, range_end }: KeyRange): string {
  if (range_end.length === 0 || key.length > PREFIX_BYTES_MAX) return keySummary(key);
  const end = toName(range_end.subarray(0, PREFIX_BYTES_MAX + 1));
  if (end === '\0') return ['', '\0'].includes(toName(key)) ? '*' : `${keySummary(key)} …`;
  return end === toName(prefixEnd(key)) ? `${keySummary(key)}*` : `${keySummary(key)} … ${keySummary(range_end)}`;
}
