/**
 * Rules for how every recipe writes. A request may arrive at any later time, when its key has been deleted and made
 * again. A run seldom meets that moment, so each request in the log is judged by what it would do then.
 */
import type { Compare, TxnOperation } from '../../../common/api/store-types.js';
import { decodeCommand } from '../../../common/formats/codec.js';
import type { CommandBody } from '../../../common/operations/commands.js';
import type { KvStore } from '../../../store/ports.js';
import { replace } from '../../model/replace.js';
import { must } from '../checks/failure.js';
import { textOf } from './key-history.js';

/** The programs write these as they like, or the last writer is meant to win. */
const UNGUARDED = /^(data\/|stm\/|ledger\/|config$|elsewhere$|__priorities\/|\w+\/partition-worker-)/;
/** The last writer wins here too, but a transaction only puts what is missing. */
const PRESENCES = /^(service|alive|progress)\//;
/** The keys of contenders and claimants. Each life of such a key has one owner, who may write it throughout. */
const OWNED = /^(mutex|rw|semaphore|election|tick\/lock|\w+\/partition|rounds\/waiters)\//;
/** The prefix of a scheduler, and the name of a task. */
const TASK = /^(tasks|delayed|flow\/invoke)\/(?:task|claim)\/(.*)/;
/** A call means whichever task or instance has the name, so it may ask whether there is one. */
const NAMED = /^(tasks\/task|flow\/instance|flow\/invoke\/claim)\//;

/** The comparisons of a plain put or deletion. */
const NO_TRANSACTION: readonly Compare[] = [];

/** What the comparisons that lead to an operation prove. */
class Guards {
  constructor(readonly all: readonly Compare[]) {}

  isMissing(key: string): boolean {
    return this.all.some((each) => covers(each, key) && each.result === 'equal' && operandOf(each) === 0);
  }

  /** It is missing, or its last change is the one that was seen. */
  isAsSeen(key: string): boolean {
    return this.isMissing(key) || this.isUnchanged(key);
  }

  isUnchanged(key: string): boolean {
    return this.#pinned('mod').includes(key);
  }

  /** The key has not been deleted since it was seen. */
  isStill(key: string): boolean {
    return this.isUnchanged(key) || this.#pinned('create').includes(key);
  }

  holdsOneBelow(prefix: string): boolean {
    return this.#pinned('create').some((key) => key.startsWith(prefix));
  }

  hasSeenAllBelow(prefix: string): boolean {
    return this.all.some((each) => isNothingNewer(each) && covers(each, `${prefix}0`));
  }

  #pinned(target: 'mod' | 'create'): string[] {
    const pins = this.all.filter((each) => each.target === target && each.result === 'equal' && operandOf(each) > 0);
    return pins.map(({ key }) => textOf(key));
  }
}

const operandOf = ({ target, version, create_revision, mod_revision }: Compare): number =>
  ({ version, create: create_revision, mod: mod_revision, value: NaN, lease: NaN })[target];

const isNothingNewer = ({ target, result, range_end }: Compare): boolean =>
  (target === 'mod' || target === 'create') && result === 'less' && range_end.length > 0;

const covers = ({ key, range_end }: Compare, name: string): boolean =>
  name === textOf(key) || (name > textOf(key) && name < textOf(range_end));

function isGuarded(type: 'put' | 'delete', key: string, guards: Guards): boolean {
  if (UNGUARDED.test(key)) return true;
  if (PRESENCES.test(key) && guards.all === NO_TRANSACTION) return true;
  // Anybody may release a barrier.
  if (key === 'barrier' && type === 'delete') return true;
  if (key.startsWith('guarded/')) return guards.holdsOneBelow('');
  if (key === 'rounds/ready') return guards.holdsOneBelow('rounds/waiters/');
  if (key === 'tick/last') return guards.isAsSeen(key) && guards.holdsOneBelow('tick/lock/');
  const [group, kind = ''] = key.split('/');
  if (kind === 'partition' && type === 'put')
    return guards.hasSeenAllBelow(key.replace(/[^/]+$/, '')) && guards.hasSeenAllBelow(`${group}/partition-worker-`);
  if (TASK.test(key) && isTaskGuarded(type, key, guards)) return true;
  if (group === 'flow' && kind !== 'partition') return isFlowGuarded(type, key, guards);
  return guards.isAsSeen(key) || (OWNED.test(key) && guards.isStill(key));
}

/** A task is written by whoever has seen its record, or has its claim. */
function isTaskGuarded(type: 'put' | 'delete', key: string, guards: Guards): boolean {
  const [, prefix, name] = TASK.exec(key) ?? [];
  const record = `${prefix}/task/${name}`;
  const claim = `${prefix}/claim/${name}`;
  // The put that only leaves space for a claim never runs.
  if (name === '') return true;
  if (guards.isUnchanged(claim) || guards.isMissing(record)) return true;
  if (type === 'put') return guards.isUnchanged(record) && (key === record || guards.isAsSeen(claim));
  // `delete` means whichever task has the name.
  const isOfRecord = guards.all.some((each) => covers(each, record));
  return isOfRecord || (key === claim && guards.isStill(claim));
}

/** The keys of an instance are written by whoever has seen its record. Anybody may add a letter. */
function isFlowGuarded(type: 'put' | 'delete', key: string, guards: Guards): boolean {
  if (type === 'put' && /^flow\/(accepted|queue\/\d+\/inbox)\//.test(key)) return true;
  const compared = guards.all.map((each) => textOf(each.key));
  return compared.some((record) => /^flow\/(instance|finished)\//.test(record) && guards.isAsSeen(record));
}

/** A version, or the fact that a key exists, comes again with the key's next life. A revision does not. */
function checkComparison(comparison: Compare): void {
  const { target, result } = comparison;
  const key = textOf(comparison.key);
  const operand = operandOf(comparison);
  const isExact = result === 'equal' && (operand === 0 || target === 'mod' || target === 'create');
  const isOfAny = NAMED.test(key) && result === 'greater' && operand === 0;
  // `transact` writes a task's keys only if they are not newer than its reads.
  const isNotNewer = isNothingNewer(comparison) || (TASK.test(key) && target === 'mod' && result === 'less');
  // A workflow asks whether a task has begun, in a transaction that its instance's revision guards.
  const isOfBegun = key.startsWith('flow/invoke/task/') && target === 'version' && operand === 1;
  const holds = isExact || isNotNewer || isOfAny || isOfBegun || UNGUARDED.test(key);
  must(holds, 'a comparison tells the lives of a key apart', { key, target, result, operand });
}

function checkOperation(operation: TxnOperation, above: readonly Compare[]): void {
  if ('range' in operation) return;
  if ('txn' in operation) {
    const { compare, success, failure } = operation.txn;
    for (const each of compare) checkComparison(each);
    for (const each of success) checkOperation(each, [...above, ...compare]);
    for (const each of failure) checkOperation(each, above);
    return;
  }
  const type = 'put' in operation ? 'put' : 'delete';
  const key = textOf('put' in operation ? operation.put.key : operation.delete.key);
  must(isGuarded(type, key, new Guards(above)), 'a recipe writes only over what it has seen', { type, key });
}

function checkCommand(command: CommandBody): void {
  if (command.type === 'put' || command.type === 'delete') checkOperation(command, NO_TRANSACTION);
  if (command.type === 'txn') checkOperation(command, []);
}

/** The store of a member, watched. `onBreach` gets the failure of each request that breaks a rule. */
export function checkWrites(kv: KvStore, onBreach: (error: unknown) => void): KvStore {
  const apply: KvStore['apply'] = (entries, isAwaited) => {
    try {
      for (const entry of entries) if (entry.kind === 'command') checkCommand(decodeCommand(entry.data).operation);
    } catch (error) {
      onBreach(error);
    }
    return kv.apply(entries, isAwaited);
  };
  return replace(kv, { apply });
}
