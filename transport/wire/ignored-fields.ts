/**
 * Finds the fields of a request that would be ignored, and so make it mean something else than its sender wrote.
 * Requests of our own client are not checked: it also forwards those of etcd's clients, which keep etcd's behaviour.
 */
import { badRequest } from '../../common/api/errors.js';
import type { CompareTarget } from '../../common/api/store-types.js';
import type { WatchCreate } from '../../common/api/watch-types.js';
import type { Fields, Value } from '../../common/decoding/msgpack-decode.js';
import { isMap, readId, readList, readWord } from '../../common/decoding/read-fields.js';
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
const TTLS = ['ttl', 'ttl_ms'];

/** Throws InvalidArgument, and fills in the target of each comparison. Types are left to the decoder. */
export function checkFields(op: Operation, value: Value | undefined): void {
  if (isMap(value)) checks[op]?.(value);
}

const checks: Partial<Record<Operation, (fields: Fields) => void>> = {
  'kv.range': checkRange,
  'kv.txn': (fields) => checkTxn(fields, 0),
  'kv.put': (fields) => checkTtl('put', fields),
  'lock.lock': (fields) => checkContender('lock', fields),
  'election.campaign': (fields) => checkContender('campaign', fields),
  'auth.useradd': (fields) => checkPassword('useradd', fields),
  'auth.userchangepassword': (fields) => checkPassword('userchangepassword', fields),
};

const isPresent = (fields: Fields, name: string): boolean => (fields[name] ?? null) !== null;

/** A zero is as good as a missing field: typed languages send one for each field that they do not use. */
const isSet = (fields: Fields, name: string): boolean => !isZero(fields[name]);

const hasLease = (what: string, fields: Fields): boolean => readId(what, fields, 'lease', 'signed') !== 0n;

function checkRange(fields: Fields): void {
  const filter = REVISION_FILTERS.find((name) => isSet(fields, name));
  if (fields['count_only'] !== true || filter === undefined) return;
  throw badRequest(`range: "${filter}" does not apply to "count_only"; use "keys_only" and count the keys`);
}

function checkTtl(what: string, fields: Fields): void {
  for (const name of TTLS) {
    const ttl = fields[name];
    if (typeof ttl === 'number' && ttl < 0)
      throw badRequest(`${what}: field "${name}": ${ttl} given; it must be above 0`);
  }
}

function checkContender(what: string, fields: Fields): void {
  checkTtl(what, fields);
  const ttl = TTLS.find((name) => isSet(fields, name));
  if (ttl === undefined || !hasLease(what, fields)) return;
  throw badRequest(`${what}: "lease" and "${ttl}" are given; give "lease" to use your own, or "${ttl}" for a new one`);
}

function checkPassword(what: string, fields: Fields): void {
  const { options } = fields;
  const given = ['password', 'hashed_password'].filter((name) => isSet(fields, name));
  if (isMap(options) && isSet(options, 'no_password')) given.push('no_password');
  if (given.length > 1) throw badRequest(`${what}: ${given.join(' and ')} cannot be used together`);
}

export function checkWatch({ initial_state, initial_after }: WatchCreate): void {
  if (initial_state || initial_after.length === 0) return;
  throw badRequest('watch: "initial_after" is given without "initial_state"; set "initial_state" to true');
}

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

function checkOperation({ range, put, txn }: Fields, nested: number): void {
  if (isMap(range)) checkRange(range);
  if (isMap(put)) checkTtl('put', put);
  if (isMap(txn)) checkTxn(txn, nested + 1);
}

/** Infers a missing target from the operand, and refuses an operand that belongs to another target. */
function targetOf(compare: Fields): CompareTarget {
  const given = COMPARE_TARGETS.filter((target) => isPresent(compare, OPERANDS[target]));
  const hasValue = (each: CompareTarget): boolean =>
    each === 'lease' ? hasLease('compare', compare) : isSet(compare, OPERANDS[each]);
  if (!isPresent(compare, 'target')) {
    const [first = 'version', ...others] = given;
    // Zeros beside `version` are unused fields, and `version` is the default.
    if (others.length === 0 || (first === 'version' && !others.some(hasValue))) return first;
    const operands = given.map((target) => `"${OPERANDS[target]}"`).join(' and ');
    throw badRequest(`compare: ${operands} are given; use one comparison for each`);
  }
  const target = readWord('compare', compare, 'target', COMPARE_TARGETS);
  const stray = given.find((each) => each !== target && (hasValue(each) || !given.includes(target)));
  if (stray === undefined) return target;
  throw badRequest(
    `compare: "${OPERANDS[stray]}" is given, but the target "${target}" compares "${OPERANDS[target]}"; ` +
      `set the target to "${stray}", or leave it out`,
  );
}
