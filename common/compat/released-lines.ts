/**
 * Versions up to 0.10.0 log neither `ends` nor `subcode`, so their lines are told apart by their texts. Their `doctor`
 * and inspector match the same texts in the lines of newer members, so these words must stay.
 */

/** A line's code and text, and the value that it lacks. */
const RELEASED_LINES = [
  ['recovered', /^member is reachable/, 'member-silent'],
  ['recovered', /^NATS is reachable/, 'nats-unreachable'],
  ['recovered', /^NATS connection/, 'link-recovered'],
  ['recovered', /^the disk/, 'disk-slow'],
  ['recovered', /accepting watchers/, 'member-behind'],
  ['recovered', /^no longer overloaded/, 'overloaded'],
  ['recovered', /^requests no longer expire/, 'requests-expiring'],
  ['recovered', /^the quota/, 'quota-full'],
  ['recovered', /^memory is no longer full/, 'memory-full'],
  ['catching-up', /^catching up with/, 'fetching-entries'],
  ['catching-up', /^fetching/, 'fetching-snapshot'],
  ['catching-up', /^snapshot received/, 'snapshot-received'],
  ['catching-up', /^snapshot offered/, 'snapshot-offered'],
  ['leader-elected', /^following/, 'leader-followed'],
  ['lease-expired', /a lock/, 'lock-expired'],
  ['lease-expired', /first TTL/, 'lease-unrenewed'],
  ['previous-run', /killed$/, 'run-killed'],
  ['slow-request', /a lot of data/, 'expensive-request'],
  ['other', /^NATS server exited/, 'nats-exited'],
  ['other', /quota exceeded/, 'quota-exceeded'],
] as const;

export const releasedTopic = (code: string, text: string) =>
  RELEASED_LINES.find(([itsCode, words]) => itsCode === code && words.test(text))?.[2];
