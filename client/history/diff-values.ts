/** The difference between two values. It is pure, and uses nothing of Node.js. */
import { compareBytes, EMPTY, toText } from '../../common/base/bytes.js';
import type { Bytes } from '../base-types.js';
import { toBytes } from '../convert/requests.js';
import { diffBytes } from './diff-bytes.js';
import { diffJson } from './diff-json.js';
import { diffLines } from './diff-lines.js';
import type { Difference } from '../history-types.js';

/** Compares JSON objects and arrays by field, other text by line, and the rest by byte. Null is an absent key. */
export function diffValues(before: Bytes | null, after: Bytes | null): Difference {
  const beforeBytes = before === null ? EMPTY : toBytes('the value before', before);
  const afterBytes = after === null ? EMPTY : toBytes('the value after', after);
  if ((before === null) === (after === null) && compareBytes(beforeBytes, afterBytes) === 0) return { kind: 'same' };
  const [beforeText, afterText] = [textOfValue(beforeBytes), textOfValue(afterBytes)];
  if (beforeText === undefined || afterText === undefined) {
    return { kind: 'binary', changes: diffBytes(beforeBytes, afterBytes) };
  }
  const changes = diffJson(beforeText, afterText);
  return changes === undefined ? { kind: 'text', hunks: diffLines(beforeText, afterText) } : { kind: 'json', changes };
}

/** Undefined for a binary value: one that is not UTF-8, or has a zero byte. */
export const textOfValue = (value: Uint8Array): string | undefined => (value.includes(0) ? undefined : toText(value));
