/** The options that the client's own calls know. Recipes list theirs beside their types. */
import type { Operation } from '../../transport/ports/client-api.js';
import type { UserAddOptions } from '../auth-types.js';
import type { CallOptions, RangeOptions } from '../base-types.js';
import type { HistoryOptions } from '../history-types.js';
import type { GrantOptions, Leases } from '../lease-types.js';
import type { CompactOptions, DeleteOptions, GetOptions, MemberListOptions, PutOptions } from '../types.js';
import type { WatchOptions } from '../watch-types.js';
import { checkOptions, type OptionKinds, optionsOf } from './options.js';

export const CALL_OPTIONS: OptionKinds<CallOptions> = { timeoutMs: 'number', signal: 'signal', member: 'string' };

export const SIGNAL_OPTION: OptionKinds<Pick<CallOptions, 'signal'>> = { signal: 'signal' };

export const RANGE_OPTIONS: OptionKinds<RangeOptions> = { rangeEnd: 'bytes', prefix: 'boolean', fromKey: 'boolean' };

/** What `kv.get` shares with `list`. */
export const SELECTION_OPTIONS: OptionKinds<Omit<GetOptions, keyof RangeOptions | 'keysOnly' | 'countOnly'>> = {
  limit: 'number',
  revision: 'number',
  sortOrder: ['none', 'ascend', 'descend'],
  sortTarget: ['key', 'version', 'create', 'mod', 'value'],
  serializable: 'boolean',
  minModRevision: 'number',
  maxModRevision: 'number',
  minCreateRevision: 'number',
  maxCreateRevision: 'number',
};

export const GET_OPTIONS: OptionKinds<GetOptions> = {
  ...RANGE_OPTIONS,
  ...SELECTION_OPTIONS,
  keysOnly: 'boolean',
  countOnly: 'boolean',
};

/** What `kv.put` shares with the puts of text and JSON. */
export const WRITE_OPTIONS: OptionKinds<Omit<PutOptions, 'ignoreValue'>> = {
  lease: 'bigint',
  ttlMs: 'number',
  prevKv: 'boolean',
  ignoreLease: 'boolean',
};

export const PUT_OPTIONS: OptionKinds<PutOptions> = { ...WRITE_OPTIONS, ignoreValue: 'boolean' };

export const DELETE_OPTIONS: OptionKinds<DeleteOptions> = { ...RANGE_OPTIONS, prevKv: 'boolean' };

export const WATCH_OPTIONS: OptionKinds<WatchOptions> = {
  ...RANGE_OPTIONS,
  ranges: 'list',
  startRevision: 'number',
  initialState: 'boolean',
  prevKv: 'boolean',
  filters: 'list',
  progressNotify: 'boolean',
  requireLeader: 'boolean',
  signal: 'signal',
};

const method = <Options>(name: string, own: OptionKinds<Omit<Options, keyof CallOptions>>) => ({
  name,
  known: { ...own, ...CALL_OPTIONS },
});

/** The methods that take more than `CallOptions`, by the operation that they send. */
const methods: Partial<Record<Operation, ReturnType<typeof method>>> = {
  'kv.range': method<GetOptions>('kv.get', GET_OPTIONS),
  'kv.put': method<PutOptions>('kv.put', PUT_OPTIONS),
  'kv.delete': method<DeleteOptions>('kv.delete', DELETE_OPTIONS),
  'kv.compact': method<CompactOptions>('kv.compact', { physical: 'boolean' }),
  'kv.history': method<HistoryOptions>('kv.history', { revision: 'any', limit: 'number' }),
  'lease.grant': method<GrantOptions>('lease.grant', { id: 'bigint' }),
  'lease.timetolive': method<NonNullable<Parameters<Leases['timeToLive']>[1]>>('lease.timeToLive', { keys: 'boolean' }),
  'cluster.list': method<MemberListOptions>('cluster.memberList', { linearizable: 'boolean' }),
  'auth.useradd': method<UserAddOptions>('auth.userAdd', { noPassword: 'boolean' }),
  'auth.rolegrantpermission': method<RangeOptions>('auth.roleGrantPermission', RANGE_OPTIONS),
  'auth.rolerevokepermission': method<RangeOptions>('auth.roleRevokePermission', RANGE_OPTIONS),
};

/** For a call that passes its options on to others, which may know more. */
export const callOptionsOf = (callName: string, given: CallOptions | undefined): CallOptions =>
  optionsOf(callName, given, CALL_OPTIONS);

export function checkCallOptions(op: Operation, options: CallOptions | undefined): void {
  if (options === undefined) return;
  const special = methods[op];
  checkOptions(special?.name ?? op, options, special?.known ?? CALL_OPTIONS);
}
