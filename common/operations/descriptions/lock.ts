/** The descriptions of the lock and election operations. */
import type { ListedLock, ListedWaiter } from '../../fields/lock-fields.js';
import type { Descriptions, Phrase } from './description.js';
import { ttl } from './kv.js';

const lockName = "the lock's name";
const electionName = "the election's name";
const rev = "the fencing token, which is higher than every earlier holder's";
const place = { key: 'the key that holds your place', lease: "the id of that key's lease" };

const queueing = {
  lease: 'the id of your lease; without it, the leader grants one',
  ...ttl('the TTL of that new lease (a minute by default)'),
};

const holding = {
  holder: 'a name that only this process uses',
  ...ttl('how long your place outlives the last request (required)'),
  wait_ms: 'how long to wait for your turn, at most a third of the TTL',
};

const held = {
  held: 'it is your turn; if false, you are still in the queue',
  rev: 'the fencing token, or 0 unless `held`',
  valid_ms: 'how long you may act, counted from when you sent the request',
  ...place,
};

const holder = 'the `holder` that you joined with';
const proof = { name: electionName, rev, ...place };
const leader = ['the `leader` that `election.campaign` returned', proof] as const;
const exampleLeader = { name: 'boss', key: 'boss/7', rev: 12, lease: '7' };
const kv = "the leader's key, with its value";

const listedWaiter: Record<keyof ListedWaiter, string> = {
  key: "the waiter's key",
  value: "the beginning of a candidate's value",
  host: 'the host name that it gave, or empty',
  pid: 'the process id that it gave, or 0',
  waited_ms: 'it has waited at least this long',
};

export const listedLock: Record<keyof ListedLock, Phrase> = {
  name: 'the name of the lock or election',
  kind: 'how it is held; `blocked` means that an unrelated key is in the way',
  key: "the holder's key",
  rev,
  value: "the beginning of a leader's value",
  host: 'the host name that the holder gave, or empty',
  pid: 'the process id that the holder gave, or 0',
  holders: 'the number of holders',
  permits: "a semaphore's number of permits, or else 0",
  held_ms: 'how long it has been held',
  is_lower_bound: 'it may have been held for longer than `held_ms`',
  lease: "the id of the holder's lease",
  ttl_ms: 'the time left of that lease, or -1 without a lease',
  waiters: 'the number of waiters',
  waited_ms: 'a waiter has waited at least this long',
  queue: ['the first waiters, in order', listedWaiter],
  is_partial: 'not all keys below the name were read, so the holder may be another',
};

export const lockDescriptions: Descriptions<'lock' | 'election'> = {
  'lock.lock': {
    summary: 'Waits for a lock, and holds it with a lease.',
    example: { name: 'report', ttl: 60 },
    request: { name: lockName, ...queueing },
    response: { key: 'send this to `lock.unlock`', rev, lease: 'the id of the lease to renew' },
  },
  'lock.list': {
    summary: 'Lists the locks and elections that you may read.',
    example: {},
    request: { prefix: 'list only names that begin with this text; `a/` also lists `a`' },
    response: { locks: ['the locks and elections', listedLock], more: 'the list is cut short; use a longer prefix' },
  },
  'lock.unlock': {
    summary: 'Releases a lock.',
    example: { key: 'KEY-FROM-LOCK' },
    request: { key: "the `key` that `lock.lock` returned, never the lock's name" },
    response: {},
  },
  'lock.hold': {
    summary: 'Takes a lock or queues for it, for as long as you repeat the request.',
    example: { name: 'backup', holder: 'worker-1', ttl: 60, wait_ms: 2000 },
    request: { name: lockName, ...holding },
    response: held,
  },
  'lock.leave': {
    summary: "Releases a holder's lock, or leaves its queue.",
    example: { name: 'backup', holder: 'worker-1' },
    request: { name: lockName, holder },
    response: {},
  },
  'election.campaign': {
    summary: 'Waits until you lead an election.',
    example: { name: 'boss', value: 'worker-1', ttl: 60 },
    request: { name: electionName, value: 'what others read while you lead', ...queueing },
    response: { leader: ['your proof of leadership, with `name`, `key`, `rev` and `lease`', proof] },
  },
  'election.leader': {
    summary: 'Shows who leads an election.',
    example: { name: 'boss' },
    request: { name: electionName },
    response: { kv },
  },
  'election.proclaim': {
    summary: "Changes the leader's value, without a new election.",
    example: { leader: exampleLeader, value: 'worker-1:8080' },
    request: { leader, value: 'the new value' },
    response: {},
  },
  'election.observe': {
    summary: 'Waits for a new leader of an election, or a new value.',
    example: { name: 'boss' },
    request: {
      name: electionName,
      after_revision: 'wait for a change after this revision; with 0, the current leader will do',
    },
    response: { kv },
  },
  'election.resign': {
    summary: 'Gives up the lead of an election.',
    example: { leader: exampleLeader },
    request: { leader },
    response: {},
  },
  'election.hold': {
    summary: 'Leads an election or queues for it, for as long as you repeat the request.',
    example: { name: 'scheduler', holder: 'worker-1', ttl: 60, wait_ms: 2000 },
    request: { name: electionName, value: 'what others read while you lead; the default is `holder`', ...holding },
    response: held,
  },
  'election.leave': {
    summary: "Gives up a holder's lead, or leaves the queue.",
    example: { name: 'scheduler', holder: 'worker-1' },
    request: { name: electionName, holder },
    response: {},
  },
};
