/**
 * Finds the fields of a request that would be ignored, and so make it mean something other than its sender wrote. A
 * field that is only redundant passes, because it does no harm. Requests of our own client are not checked:
 * it also forwards those of etcd's clients, which keep etcd's behaviour.
 */
import { badRequest } from '../../common/api/errors.js';
import type { CompareTarget } from '../../common/api/store-types.js';
import type { Fields, Value } from '../../common/decoding/msgpack-decode.js';
import { isMap, readId, readInteger, readList, readWord } from '../../common/decoding/read-fields.js';
import { COMPARE_TARGETS, NESTED_MAX, readEach } from '../../common/fields/kv-request-codec.js';
import { isZero } from '../../common/fields/message.js';
import type { Operation } from '../ports/client-api.js';

const OPERANDS: Readonly<Record<CompareTarget, string>> = {
  version: 'version',
  create: 'create_revision',
  mod: 'mod_revision',
  value: 'value',
  lease: 'lease',
};
const REVISION_FILTERS = ['min_mod_revision', 'max_mod_revision', 'min_create_revision', 'max_create_revision'];
const FIRST_WRITE_REVISION = 2;

/** Throws InvalidArgument, and fills in the target of each comparison. Types are left to the decoder. */
export function checkFields(op: Operation, value: Value | undefined): void {
  if (!isMap(value)) return;
  if (op === 'kv.range') checkRange(value);
  if (op === 'kv.txn') checkTxn(value, 0);
}

const isPresent = (fields: Fields, name: string): boolean => (fields[name] ?? null) !== null;

/** A count ignores filters, so it is wrong if one of them can exclude a key. */
function checkRange(fields: Fields): void {
  if (fields['count_only'] !== true) return;
  const filter = REVISION_FILTERS.find((name) => canExclude(name, readInteger('range', fields, name)));
  if (filter === undefined) return;
  throw badRequest(`range: "${filter}" does not apply to "count_only"; use "keys_only" and count the keys`);
}

const canExclude = (filter: string, bound: number): boolean =>
  filter.startsWith('min_') ? bound > FIRST_WRITE_REVISION : bound > 0 && bound < Number.MAX_SAFE_INTEGER;

function checkTxn(fields: Fields, nested: number): void {
  // The decoder refuses it.
  if (nested > NESTED_MAX) return;
  checkList(fields, 'compare', (compare) => Object.assign(compare, { target: targetOf(compare) }));
  checkList(fields, 'success', (operation) => checkOperation(operation, nested));
  checkList(fields, 'failure', (operation) => checkOperation(operation, nested));
}

function checkList(txn: Fields, name: string, check: (item: Fields) => void): void {
  const list = readList('txn', txn, name);
  if (list.length > 0) readEach(`txn: ${name}`, list, (item) => (isMap(item) ? check(item) : undefined));
}

function checkOperation({ range, txn }: Fields, nested: number): void {
  if (isMap(range)) checkRange(range);
  if (isMap(txn)) checkTxn(txn, nested + 1);
}

/** A zero is as good as a missing field: typed languages send one for each field that they do not use. */
const isSet = (compare: Fields, target: CompareTarget): boolean =>
  target === 'lease' ? readId('compare', compare, 'lease', 'signed') !== 0n : !isZero(compare[OPERANDS[target]]);

/** The sender has copied a key as it was read, and asks whether it is unchanged. */
const isWholeKey = (compare: Fields): boolean =>
  isSet(compare, 'version') && isSet(compare, 'create') && isSet(compare, 'mod');

/** Infers a missing target from the operand, and refuses an operand that was put into another target's field. */
function targetOf(compare: Fields): CompareTarget {
  const given = COMPARE_TARGETS.filter((target) => isPresent(compare, OPERANDS[target]));
  if (!isPresent(compare, 'target')) {
    if (given.length <= 1) return given[0] ?? 'version';
    if (given.every((each) => each === 'version' || !isSet(compare, each))) return 'version';
    // [safety] Not the version, which starts again when the key is deleted and put.
    if (isWholeKey(compare)) return 'mod';
    const operands = given.map((target) => `"${OPERANDS[target]}"`).join(' and ');
    throw badRequest(`compare: ${operands} are given; use one comparison for each`);
  }
  const target = readWord('compare', compare, 'target', COMPARE_TARGETS);
  const stray = given.includes(target) ? undefined : given.find((each) => isSet(compare, each));
  if (stray === undefined) return target;
  throw badRequest(
    `compare: "${OPERANDS[stray]}" is given, but the target "${target}" compares "${OPERANDS[target]}"; ` +
      `set the target to "${stray}", or leave it out`,
  );
}
