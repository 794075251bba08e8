/** The options that the client's own calls know. Recipes list theirs beside their types. */
import type { Operation } from '../../transport/ports/client-api.js';
import type { UserAddOptions } from '../auth-types.js';
import type { CallOptions, RangeOptions } from '../base-types.js';
import type { HistoryOptions } from '../history-types.js';
import type { GrantOptions, Leases } from '../lease-types.js';
import type { CompactOptions, DeleteOptions, GetOptions, MemberListOptions, PutOptions } from '../types.js';
import type { WatchOptions } from '../watch-types.js';
import { checkOptions, type OptionNames } from './options.js';

export const CALL_OPTIONS: OptionNames<CallOptions> = { timeoutMs: true, signal: true, member: true };

export const SIGNAL_OPTION: OptionNames<Pick<CallOptions, 'signal'>> = { signal: true };

export const RANGE_OPTIONS: OptionNames<RangeOptions> = { rangeEnd: true, prefix: true, fromKey: true };

export const GET_OPTIONS: OptionNames<GetOptions> = {
  ...RANGE_OPTIONS,
  limit: true,
  revision: true,
  sortOrder: true,
  sortTarget: true,
  serializable: true,
  keysOnly: true,
  countOnly: true,
  minModRevision: true,
  maxModRevision: true,
  minCreateRevision: true,
  maxCreateRevision: true,
};

export const PUT_OPTIONS: OptionNames<PutOptions> = {
  lease: true,
  ttlMs: true,
  prevKv: true,
  ignoreValue: true,
  ignoreLease: true,
};

export const DELETE_OPTIONS: OptionNames<DeleteOptions> = { ...RANGE_OPTIONS, prevKv: true };

export const WATCH_OPTIONS: OptionNames<WatchOptions> = {
  ...RANGE_OPTIONS,
  ranges: true,
  startRevision: true,
  initialState: true,
  prevKv: true,
  filters: true,
  progressNotify: true,
  requireLeader: true,
  signal: true,
};

const method = <Options>(name: string, own: OptionNames<Omit<Options, keyof CallOptions>>) => ({
  name,
  known: { ...own, ...CALL_OPTIONS },
});

/** The methods that take more than `CallOptions`, by the operation that they send. */
const methods: Partial<Record<Operation, ReturnType<typeof method>>> = {
  'kv.range': method<GetOptions>('kv.get', GET_OPTIONS),
  'kv.put': method<PutOptions>('kv.put', PUT_OPTIONS),
  'kv.delete': method<DeleteOptions>('kv.delete', DELETE_OPTIONS),
  'kv.compact': method<CompactOptions>('kv.compact', { physical: true }),
  'kv.history': method<HistoryOptions>('kv.history', { revision: true, limit: true }),
  'lease.grant': method<GrantOptions>('lease.grant', { id: true }),
  'lease.timetolive': method<NonNullable<Parameters<Leases['timeToLive']>[1]>>('lease.timeToLive', { keys: true }),
  'cluster.list': method<MemberListOptions>('cluster.memberList', { linearizable: true }),
  'auth.useradd': method<UserAddOptions>('auth.userAdd', { noPassword: true }),
  'auth.rolegrantpermission': method<RangeOptions>('auth.roleGrantPermission', RANGE_OPTIONS),
  'auth.rolerevokepermission': method<RangeOptions>('auth.roleRevokePermission', RANGE_OPTIONS),
};

export function checkCallOptions(op: Operation, options: CallOptions | undefined): void {
  if (options === undefined) return;
  const special = methods[op];
  checkOptions(special?.name ?? op, options, special?.known ?? CALL_OPTIONS);
}
