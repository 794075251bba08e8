/** A member's status, the alarms that follow from it, and the hash of its state. */
import { limits } from '../limits.js';
import type { ResultBody } from './registry.js';

export type StatusResult = ResultBody<'maintenance.status'>;
export type VitalSigns = NonNullable<StatusResult['vitals']>;
export type NatsServerStatus = NonNullable<StatusResult['nats_server']>;
export type MemberReport = ResultBody<'maintenance.report'>;
export type LoginTrial = MemberReport['logins'][number];
export type LoggedWarning = MemberReport['warnings'][number];
export type LoggedEvent = MemberReport['events'][number];

export const isRefusal = ({ outcome }: LoginTrial): boolean => outcome === 'wrong login' || outcome === 'wrong files';

/** The hash of a member's keys at one revision, by which members compare their states. */
export interface StateHash {
  readonly revision: number;
  readonly compact_revision: number;
  readonly hash: number;
  /** Only in a cluster that has had users or roles. */
  readonly auth?: AuthHash;
}

/** The hash of the users and roles at one log index: their changes make no revision. */
export interface AuthHash {
  readonly index: number;
  readonly hash: number;
}

export const BACKUP_PHASES = ['idle', 'volunteering', 'writing'] as const;

/** What a member with a backup schedule reports to the others. */
export interface BackupReport {
  readonly phase: (typeof BACKUP_PHASES)[number];
  readonly is_leader: boolean;
  /** Of its own newest backup; null if it has none. An age holds however the members' clocks differ. */
  readonly age_ms: number | null;
  /** That backup's wall-clock time, or 0. It only orders the volunteers. */
  readonly stamp_ms: number;
}

/** Etcd's alarm CORRUPT: the members' states differ, and no majority of them agrees. */
export const isCorrupt = ({ errors }: Pick<StatusResult, 'errors'>): boolean =>
  errors.some((error) => error.endsWith(' alarm:CORRUPT'));

/** The etcd storage version that members report and snapshot files have. etcd 3.6 would refuse a later one. */
export const STORAGE_VERSION = '3.6.0';

/** Etcd's alarm NOSPACE: the bytes in use fill the quota, or the data fills its memory. */
export const hasNoSpace = ({ errors }: Pick<StatusResult, 'errors'>): boolean =>
  errors.some((error) => error.endsWith(' alarm:NOSPACE'));

/** Whether the largest request would not fit beside `bytes` (B-76), or less than an eighth of a small quota is left. */
export const fillsQuota = (bytes: number, quota_bytes: number): boolean =>
  quota_bytes > 0 && bytes + Math.min(limits.request_bytes_max, quota_bytes / 8) > quota_bytes;

type MemoryUse = Pick<StatusResult, 'memory_in_use' | 'memory_limit'>;

export const fillsMemory = ({ memory_in_use, memory_limit }: MemoryUse): boolean =>
  fillsQuota(memory_in_use, memory_limit);

/** A node's log and `doctor` warn from this share of the memory on. */
export const MEMORY_WARNING_SHARE = 0.8;

/** A disk is slow if the median of its syncs is this long. A healthy disk under load has slow moments too. */
export const SLOW_DISK_MS = 100;

/** For how long the oldest unfinished write to the disk has lasted. */
export const longestWriteMs = (vitals: VitalSigns): number =>
  Math.max(vitals.log_sync_under_way_ms, vitals.store_write_under_way_ms);

/** A node's log and `doctor` judge a disk by this one rule. */
export function diskTrouble(vitals: VitalSigns, election_timeout_ms: number, wasBusy = false): 'stuck' | 'slow' | null {
  if (longestWriteMs(vitals) >= election_timeout_ms) return 'stuck';
  // A write's end is seen only in the next turn of the event loop, and under load most writes fall into long turns.
  const late_ms = wasBusy ? 2 * vitals.event_loop_delay_p99_ms : vitals.event_loop_delay_p50_ms;
  const usual_ms = Math.max(vitals.log_sync_p50_ms, vitals.store_write_p50_ms / 4) - late_ms;
  return usual_ms < SLOW_DISK_MS ? null : 'slow';
}

/** The part of a member's report that tells what it has seen of the others. */
export type MemberObservations = Pick<MemberReport, 'members' | 'departures' | 'wrong_key_from'>;
