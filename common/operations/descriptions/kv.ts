/** The descriptions of the key-value operations, and of the maps that they share with other operations. */
import type { Compare, KeyValue } from '../../api/store-types.js';
import type { Descriptions } from './description.js';

export const keyRange = {
  key: 'the key, or the start of the range',
  range_end: 'select the keys from `key` up to, but not including, this key',
  prefix: 'select all keys that begin with `key`, or every key if `key` is empty',
};

export const ttl = (what: string) => ({ ttl: `${what}, in seconds`, ttl_ms: 'the same in milliseconds' });

export const keyValuePhrases: Record<keyof KeyValue, string> = {
  key: 'the key',
  create_revision: 'the revision at which the key was created',
  mod_revision: 'the revision of its last change',
  version: 'the number of puts since it was created',
  value: 'the value',
  lease: 'the id of its lease, or "0"',
};

export const eventPhrases = {
  type: 'whether the key was put or deleted',
  kv: 'the key after the change',
  cause: 'what caused the change, such as a user or the end of a lease',
};

export const comparePhrases: Record<keyof Compare | 'prefix', string> = {
  result: 'how the stored value must compare with yours; equal by default',
  target: 'what to compare; you can leave it out if you give just one operand, such as `value`',
  ...keyRange,
  version: 'the number of puts since the key was created; 0 tests that the key is missing',
  create_revision: 'the revision at which the key was created',
  mod_revision: "the revision of the key's last change",
  value: "the key's value",
  lease: "the id of the key's lease",
};

export const txnOperationPhrases = {
  range: 'a read, with the fields of `kv.range`',
  put: 'a put, with the fields of `kv.put`',
  delete: 'a delete, with the fields of `kv.delete`',
  txn: 'a nested transaction',
};

export const kvDescriptions: Descriptions<'kv'> = {
  'kv.put': {
    summary: 'Sets the value of a key.',
    example: { key: 'jobs/1', value: 'queued' },
    request: {
      key: 'the key',
      value: 'the new value',
      lease: 'the id of a lease; the key is deleted when that lease ends',
      prev_kv: 'return the key as it was before',
      ignore_value: 'keep the current value',
      ignore_lease: 'keep the current lease',
      ...ttl('attach the key to a new lease with this TTL'),
    },
    response: { prev_kv: 'the key as it was before, or null', lease: 'the id of the new lease, for a put with a TTL' },
  },
  'kv.range': {
    summary: 'Reads one key, or lists the keys of a prefix or a range.',
    example: { key: 'jobs/', prefix: true },
    request: {
      ...keyRange,
      limit: 'the most keys to return; 0 means no limit',
      revision: 'read the keys as they were at this revision; 0 means now',
      sort_order: 'the direction in which to sort',
      sort_target: 'what to sort by',
      serializable: 'read without a quorum, so the result may be stale',
      keys_only: 'leave out the values',
      count_only: 'return only `count`',
      min_mod_revision: 'skip keys that were last changed before this revision',
      max_mod_revision: 'skip keys that were last changed after this revision',
      min_create_revision: 'skip keys that were created before this revision',
      max_create_revision: 'skip keys that were created after this revision',
    },
    response: {
      kvs: 'the keys, with their values and revisions',
      more: '`limit` has left out some keys',
      count: 'the number of keys in the range, regardless of `limit` and the revision filters',
    },
  },
  'kv.txn': {
    summary: 'Compares keys, then writes atomically (compare-and-swap).',
    example: {
      compare: [{ key: 'jobs/1', value: 'queued' }],
      success: [{ put: { key: 'jobs/1', value: 'running' } }],
      failure: [{ range: { key: 'jobs/1' } }],
    },
    request: {
      compare: 'the comparisons, which must all hold',
      success: 'the operations to run if they hold, each a map with one of `range`, `put`, `delete` and `txn`',
      failure: 'the operations to run otherwise, in the same form',
    },
    response: { succeeded: 'all comparisons held', responses: 'the result of each operation that ran' },
  },
  'kv.delete': {
    summary: 'Deletes one key, or the keys of a prefix or a range.',
    example: { key: 'jobs/1' },
    request: { ...keyRange, prev_kv: 'return the deleted keys' },
    response: { deleted: 'the number of deleted keys', prev_kvs: 'the deleted keys, if `prev_kv` was set' },
  },
  'kv.register': {
    summary: 'Keeps a key alive for as long as you repeat the request.',
    example: { key: 'services/a', value: 'up', ttl: 60, renew: true },
    request: {
      renew: 'register the key instead of a plain put; false is refused',
      key: 'the key',
      value: 'the value',
      ...ttl('how long the key outlives the last request (required)'),
    },
    response: { lease: "the id of the key's lease", ...ttl('its TTL') },
  },
  'kv.history': {
    summary: 'Lists the past changes of one key.',
    example: { key: 'jobs/1', limit: 10 },
    request: {
      key: 'the key',
      revision: 'list only changes up to this revision; 0 means the latest',
      limit: 'the most changes to return; 0 means as many as fit in one response',
    },
    response: {
      events: [
        'the changes, newest first, with `type`, `kv` and `cause`; an archive adds `time_ms`, `late` and `user`',
        {
          ...eventPhrases,
          time_ms: 'when the change was archived, in milliseconds since 1970',
          late: 'the change was made some time before `time_ms`',
          user: 'the user who made the change',
        },
      ],
      more: 'there are older changes',
      next_revision: 'the `revision` to send for the older changes',
      compact_revision: 'the revision up to which the history is compacted, or 0',
      archived: 'the member that answered has an archive',
    },
  },
  'kv.revision': {
    summary: 'Finds the revision that the store had at a time, if the member has an archive.',
    example: { time_ms: 1_800_000_000_000 },
    request: { time_ms: 'the time, in milliseconds since 1970' },
    response: { revision_then: "the store's revision at that time" },
  },
  'kv.timeline': {
    summary: 'Checks that a position you have seen is still part of the history, and tells the time.',
    example: { timeline: 1, revision: 1 },
    request: { timeline: 'the `timeline` of an earlier header', revision: 'the `revision` of that header' },
    response: {
      verdict: '`valid`, `lost` if the history went back, or `compacted` if it is too old to tell',
      time_ms: "the median of the members' clocks, in milliseconds since 1970",
      doubt_ms: 'how much later it may be, if the member knows an even number of clocks that disagree',
    },
  },
  'kv.compact': {
    summary: 'Discards the history before a revision, for good.',
    example: { revision: 2 },
    request: {
      revision: 'the oldest revision that stays readable',
      physical: "respond only when the old data is gone from the leader's store",
    },
    response: {},
  },
};
