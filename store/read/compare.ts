/** The comparisons of a transaction (B-11, B-19), on the state before it. */
import { compareBytes, EMPTY } from '../../common/base/bytes.js';
import type { Compare, CompareResult, KeyValue } from '../../common/api/store-types.js';
import { unreachable } from '../../common/base/invariant.js';
import { RECORD_WORK } from '../../common/base/time-slices.js';
import { keyRange } from '../state/key-index.js';
import { tombstoneOf } from '../state/revision-record.js';
import { locateOne, type Reading, scanKeys } from './locate.js';
import type { Located } from './range.js';
import { type Share, UNCOUNTED } from '../state/read-budget.js';
import { visitRecords } from './records.js';

const ZEROS = tombstoneOf(EMPTY, 0);

/** A comparison waits its turn as other reads do, but keeps nothing of what it reads. */
const withoutKeeping = (share: Share): Share => ({
  ...UNCOUNTED,
  get isBlocked() {
    return share.isBlocked;
  },
  released: () => share.released(),
  reserve: (bytes) => share.reserve(bytes),
});

export async function allHold(given: Reading, compares: readonly Compare[], revision: number): Promise<boolean> {
  const reading = given.share === UNCOUNTED ? given : { ...given, share: withoutKeeping(given.share) };
  for (const [n, compare] of compares.entries()) {
    if (n > 0) await reading.pace(RECORD_WORK);
    if (!(await holds(reading, compare, revision))) return false;
  }
  return true;
}

/** Holds for every key in its range; where there is none, a missing key compares as zeros, and never by value. */
async function holds(reading: Reading, compare: Compare, revision: number): Promise<boolean> {
  const range = keyRange(compare.key, compare.range_end);
  const withMetadata = compare.target !== 'mod' && compare.target !== 'value';
  let isEmpty = true;
  if (range.single) {
    const located = locateOne(reading.state, range.from, revision, withMetadata);
    if (located !== undefined) return holdsForAll(reading, compare, [located]);
  } else {
    for await (const some of scanKeys(reading, range, { revision, withMetadata })) {
      if (!(await holdsForAll(reading, compare, some))) return false;
      isEmpty = false;
    }
  }
  return !isEmpty || (compare.target !== 'value' && isOf(compare.result, signOf(compare, ZEROS)));
}

async function holdsForAll(reading: Reading, compare: Compare, located: readonly Located[]): Promise<boolean> {
  const { target, result, mod_revision } = compare;
  if (target === 'mod') return located.every(({ location }) => isOf(result, location.main - mod_revision));
  let all = true;
  await visitRecords(reading, located, target === 'value', (kv) => (all &&= isOf(result, signOf(compare, kv))));
  return all;
}

/** The sign of stored − given. */
function signOf(compare: Compare, kv: KeyValue): number {
  switch (compare.target) {
    case 'version':
      return kv.version - compare.version;
    case 'create':
      return kv.create_revision - compare.create_revision;
    case 'mod':
      return kv.mod_revision - compare.mod_revision;
    case 'value':
      return compareBytes(kv.value, compare.value);
    case 'lease':
      return Number(kv.lease - compare.lease);
    default:
      return unreachable(compare.target);
  }
}

/** stored ⟨result⟩ given, from the sign of stored − given. */
function isOf(result: CompareResult, sign: number): boolean {
  switch (result) {
    case 'equal':
      return sign === 0;
    case 'not_equal':
      return sign !== 0;
    case 'greater':
      return sign > 0;
    case 'less':
      return sign < 0;
    default:
      return unreachable(result);
  }
}
