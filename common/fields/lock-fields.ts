/** A lock or an election as `lock.list` and a member's report describe it. */
import { field } from './field.js';
import type { TypeOf } from './message.js';

const waiter = {
  key: field.bytes,
  /** The beginning of a candidate's value. */
  value: field.bytes,
  host: field.text,
  pid: field.integer,
  waited_ms: field.integer,
};

const lock = {
  name: field.bytes,
  /** `read`, `write`: how a read-write mutex is held. `blocked`: the oldest key below the name is not a contender's. */
  kind: field.oneOf(['lock', 'election', 'read', 'write', 'blocked']),
  /** The holder's key. With several readers, the first reader's key. */
  key: field.bytes,
  /** The fencing token. */
  rev: field.integer,
  /** The beginning of a leader's value. */
  value: field.bytes,
  /** The host and process that the holder reports. Empty and 0 if it reports none. */
  host: field.text,
  pid: field.integer,
  holders: field.integer,
  /** Above 0 for a semaphore. Its `kind` is `lock`, because clients reject any further word. */
  permits: field.integer,
  held_ms: field.integer,
  /** The lock may have been held for longer than `held_ms`. */
  is_lower_bound: field.flag,
  lease: field.leaseId,
  /** The time left; -1 without a lease. */
  ttl_ms: field.integer,
  waiters: field.integer,
  /** A waiter has waited at least this long. Standbys do not count. */
  waited_ms: field.integer,
  /** The first waiters, the next holder first. Empty if `is_partial`, in a report, and from a leader of 0.11.0. */
  queue: field.list(field.map('waiter', waiter)),
  /** Not all keys below the name were read, so the holder may be wrong. */
  is_partial: field.flag,
};

export const lockList = { locks: field.list(field.map('lock', lock)), more: field.flag };

export type ListedWaiter = TypeOf<typeof waiter>;
export type ListedLock = TypeOf<typeof lock>;
export type LockList = TypeOf<typeof lockList>;
