/** What a member knows of itself and of the others, for `quoratectl doctor`. Times are ages, so clocks may differ. */
import { DEPARTURES } from '../reasons.js';
import { field } from './field.js';
import { message } from './message.js';
import { lockList } from './lock-fields.js';

const certificate = field.map('certificate', {
  flag: field.text,
  file: field.text,
  /** Below 0 for one that has ended. */
  left_ms: field.number,
  /** 0: not known. */
  lifetime_ms: field.number,
});

/** Another member, or this one, as listed in this member's configuration. */
const peer = field.map('peer', {
  id: field.memberId,
  name: field.text,
  state: field.oneOf(['voter', 'learner', 'joining', 'unstarted']),
  /** The time since the peer's last message, or since messages are expected. Followers report 0 for each other. */
  silent_ms: field.number,
  /** From a leader only: how many committed entries the peer lacks, and for how long it has lacked entries. */
  behind_entries: field.integer,
  behind_ms: field.number,
  /** From a leader only: the median time until the peer answers a heartbeat, or 0 if that is unknown. */
  round_trip_ms: field.number,
  /** The peer's restarts that this member has seen in the last ten minutes. */
  restarts: field.integer,
});

const departure = field.map('departure', {
  age_ms: field.number,
  /** The leader that went, and its term. */
  leader: field.text,
  term: field.integer,
  /** Why it was lost, as far as the reporting member can tell. A leader knows most about itself. */
  why: field.oneOf(DEPARTURES),
  /** The same in detail: a `Reason`. Empty from a member of 0.11.0. */
  reason: field.text,
});

const archive = field.optionalMap('archive', {
  /** Why the archive fails or hangs. Empty if it works. */
  error: field.text,
  /** The last revision that this member has archived. */
  revision: field.integer,
  /** What the archive's directory holds, from all members that share it. Times are as in the files, not ages. */
  spans: field.list(
    field.map('span', { first: field.integer, last: field.integer, first_ms: field.number, last_ms: field.number }),
  ),
  backups: field.list(field.map('backup', { revision: field.integer, stamp_ms: field.number })),
  damaged: field.texts,
  /** The directories to which the files of a history that went back were moved. */
  abandoned: field.texts,
});

/** A log line. `code` and `member` are its fields of these names. */
export const warningFields = {
  code: field.text,
  member: field.text,
  text: field.text,
  details: field.text,
  advice: field.text,
};

/** A line of the member's log. Its fields may name keys, clients and users, but its text does not. */
export const loggedEvent = field.map('event', {
  /** By the member's clock, as in its log. */
  at_ms: field.number,
  level: field.oneOf(['info', 'warn', 'error']),
  code: field.text,
  text: field.text,
  fields: field.list(field.map('field', { name: field.text, value: field.text })),
});

export const fieldsText = (fields: readonly { readonly name: string; readonly value: string }[]): string =>
  fields.map(({ name, value }) => `${name}: ${value}`).join(', ');

/** A new login at one NATS server. `wrong files`: TLS fails, or a file is unusable. `unknown`: NATS is full or slow. */
const loginTrial = field.map('login', {
  /** Empty if the configuration cannot be read. */
  server: field.text,
  outcome: field.oneOf(['unknown', 'accepted', 'wrong login', 'wrong files', 'unreachable']),
  reason: field.text,
});

export const report = message('report', {
  wall_ms: field.number,
  uptime_ms: field.number,
  members: field.list(peer),
  /** The departures of the last hour, at most 32. */
  departures: field.list(departure),
  /** The names in frames of the last minute that were not signed with this member's peer key. They are not verified. */
  wrong_key_from: field.texts,
  has_peer_key: field.flag,
  auth_enabled: field.flag,
  /** The actions that NATS currently denies this member, such as a subscription, with the subject. */
  nats_refusals: field.texts,
  /** Only with `try_logins`: the result of a login at each listed NATS server, with the current files. */
  logins: field.list(loginTrial),
  /** Why the member's etcd API cannot use its connection to NATS. Empty if it can, or if there is no etcd API. */
  etcd_api_trouble: field.text,
  /** The member's listeners that other machines reach without a certificate or a NATS password. */
  open_listeners: field.texts,
  compact_revision: field.integer,
  auto_compaction: field.flag,
  /** At the leader: the locks that others have long waited for. */
  awaited_locks: lockList.locks,
  /** Estimates, given once a quarter of the quota is used: the bytes of old revisions, and the largest key prefixes. */
  history_bytes: field.integer,
  prefixes: field.list(field.map('prefix', { prefix: field.bytes, bytes: field.integer })),
  /** The leases, and how much of the quota they take. They take nothing if a limit of `bytes` is set. */
  leases: field.integer,
  lease_bytes: field.integer,
  /** The memory that watchers take, and the limit for new watchers. */
  watcher_memory_in_use: field.integer,
  watcher_memory_limit: field.integer,
  /** At the leader: the fullest prefixes with a limit of bytes, and an estimate of their old revisions. */
  limited_prefixes: field.list(field.map('limited prefix', { prefix: field.bytes, history_bytes: field.integer })),
  /** The space on the data directory's file system. Both are 0 if it is not known. */
  disk_free_bytes: field.integer,
  disk_total_bytes: field.integer,
  /** 0 without a schedule. */
  backup_interval_ms: field.number,
  /** The age of the newest known backup, scheduled or saved. Below 0 if there is none. */
  backup_age_ms: field.number,
  /** Null without `--archive`. */
  archive,
  /** The certificates that the member presents or trusts, by flag. */
  certificates: field.list(certificate),
  /** The flags that should be the same at all members, without their dashes. */
  settings: field.list(field.map('setting', { flag: field.text, value: field.text })),
  election_timeout_ms: field.number,
  /** The latest warnings and errors of its log, without repeats. `advice` may be empty. */
  warnings: field.list(field.map('warning', { age_ms: field.number, ...warningFields })),
  /** The member's recent warnings, errors and lines with a code, oldest first. */
  events: field.list(loggedEvent),
  /** No event is missing from this time on, by the member's clock. 0: not known. */
  events_since_ms: field.number,
});
