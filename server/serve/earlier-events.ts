/** Converts the events that 0.10.0 has saved. They lack `ends` and `subcode`, which their texts then stand for. */
import type { Topic } from '../../common/log-codes.js';
import type { LoggedEvent } from '../../common/operations/status.js';

type Row = readonly [code: string, words: RegExp, name: 'ends' | 'subcode', value: Topic];

const MISSING_FIELDS: readonly Row[] = [
  ['recovered', /^member is reachable/, 'ends', 'member-silent'],
  ['recovered', /^NATS is reachable/, 'ends', 'nats-unreachable'],
  ['recovered', /^NATS connection/, 'subcode', 'link-recovered'],
  ['recovered', /^the disk/, 'ends', 'disk-slow'],
  ['recovered', /accepting watchers/, 'ends', 'member-behind'],
  ['recovered', /^no longer overloaded/, 'ends', 'overloaded'],
  ['recovered', /^requests no longer expire/, 'ends', 'requests-expiring'],
  ['recovered', /^the quota/, 'ends', 'quota-full'],
  ['recovered', /^memory is no longer full/, 'ends', 'memory-full'],
  ['catching-up', /^catching up with/, 'subcode', 'fetching-entries'],
  ['catching-up', /^fetching/, 'subcode', 'fetching-snapshot'],
  ['catching-up', /^snapshot received/, 'subcode', 'snapshot-received'],
  ['catching-up', /^snapshot offered/, 'subcode', 'snapshot-offered'],
  ['leader-elected', /^following/, 'subcode', 'leader-followed'],
  ['lease-expired', /a lock/, 'subcode', 'lock-expired'],
  ['lease-expired', /first TTL/, 'subcode', 'lease-unrenewed'],
  ['previous-run', /killed$/, 'subcode', 'run-killed'],
  ['slow-request', /a lot of data/, 'subcode', 'expensive-request'],
  ['other', /^NATS server exited/, 'subcode', 'nats-exited'],
  ['other', /quota exceeded/, 'subcode', 'quota-exceeded'],
];

export function withTopic(event: LoggedEvent): LoggedEvent {
  if (event.fields.some(({ name }) => name === 'ends' || name === 'subcode')) return event;
  const row = MISSING_FIELDS.find(([code, words]) => code === event.code && words.test(event.text));
  if (row === undefined) return event;
  const [, , name, value] = row;
  return { ...event, fields: [...event.fields, { name, value }] };
}
