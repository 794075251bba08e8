/**
 * What a run with users is about. A run with few kinds of users, whose ambushes all wait for the same few moments,
 * finds in seconds what a mixed run takes minutes to find.
 */
import type { NodeSettings } from '../../../actors/shared/ports.js';
import { MEMBER } from '../../../common/api/principal.js';
import type { ClientSettings } from '../engine/clients.js';
import type { ClusterOptions } from '../engine/cluster.js';
import type { Ambushes } from '../faults/ambush.js';
import type { Programs } from './programs.js';

export interface Focus {
  /** How many users of each kind call a client of the members, and how many a replica. Null: there is no replica. */
  readonly atClient: Programs;
  readonly atReplica: Programs | null;
  readonly ambushes: Ambushes;
  /** How long the faults last, unless the run says otherwise. */
  readonly faulty_ms?: number;
  /** The limits that are always tight. By default none, and each of the others is on half of the seeds. */
  readonly tight?: RegExp;
  /** The limits that are never tight. */
  readonly loose?: RegExp;
  /** The mean time between two compactions that no ambush has caused. Null: there are none. */
  readonly compaction_ms: number | null;
  /** The mean time between two faults of the replica. */
  readonly replica_fault_ms?: number;
  /** Each disk's usual time for a sync is drawn from these. Slow commits keep many proposals in flight together. */
  readonly syncs_ms?: readonly number[];
  readonly settings?: Partial<NodeSettings>;
  /** For the simulated key-value clients, which run beside the users. */
  readonly clients?: Partial<ClientSettings>;
}

export interface UserSettings extends ClusterOptions {
  readonly focus: Focus;
  /** The mean pause between two calls of one user. */
  readonly pause_ms: number;
  readonly faulty_ms: number;
}

const everybody: Programs = { write: 1, read: 1, holdLease: 2, watch: 3, glance: 1, follow: 1 };
/** A member that has been away gets the entries that it lacks, instead of a snapshot. */
const longLog = { log_entries_before_trim: 2_000, log_entries_kept: 1_000 };

export const mixed: Focus = {
  atClient: everybody,
  atReplica: everybody,
  ambushes: { moments: /lease|snapshot|compact|reading events/, others: 0.03, rest_ms: 3_000 },
  compaction_ms: 900,
};

export const focuses = {
  leases: {
    atClient: { holdLease: 1, raceLease: 6 },
    atReplica: null,
    ambushes: {
      moments: /lease/,
      others: 0,
      rest_ms: 1_000,
      strikes: ['handover', 'handover', 'transfer', 'overthrow', 'pause'],
    },
    loose: /^writes_in_flight/,
    compaction_ms: null,
    syncs_ms: [0.3, 30, 80],
    faulty_ms: 12_000,
  },
  // A new leader starts all timers afresh, which would heal what its predecessor got wrong.
  stalls: {
    atClient: { holdLease: 1, raceLease: 6 },
    atReplica: null,
    ambushes: {
      moments: /^proposing.*lease/,
      others: 0,
      rest_ms: 1_000,
      strikes: ['hanging transfer', 'stalled disks'],
    },
    tight: /^request_timeout/,
    loose: /^writes_in_flight/,
    compaction_ms: null,
    syncs_ms: [0.3, 30, 80],
    faulty_ms: 12_000,
  },
  leaders: {
    atClient: { write: 2, read: 1, raceLease: 1 },
    atReplica: null,
    ambushes: { moments: /^proposing/, others: 0, rest_ms: 0, strikes: ['overthrow', 'overthrow', 'transfer'] },
    loose: /^request_timeout/,
    compaction_ms: null,
    settings: longLog,
  },
  compactions: {
    atClient: { write: 1, readPast: 4, follow: 2, glance: 1 },
    atReplica: null,
    ambushes: { moments: /^reading/, others: 0, rest_ms: 700, strikes: ['compaction'] },
    tight: /cache/,
    loose: /^request_timeout|^reads_bytes|^watch_read_/,
    compaction_ms: null,
  },
  bulk: {
    atClient: { readBulk: 1 },
    atReplica: null,
    ambushes: { moments: /^reading events/, others: 0, rest_ms: 0, strikes: ['compaction'] },
    tight: /cache/,
    loose: /./,
    compaction_ms: null,
    settings: longLog,
  },
  watches: {
    atClient: { write: 2, watch: 5, glance: 2 },
    atReplica: null,
    ambushes: { moments: /^reading previous|snapshot/, others: 0, rest_ms: 1_000 },
    tight: /^watch_(window|fragment|rest)/,
    compaction_ms: 3_000,
  },
  replica: {
    atClient: { write: 1 },
    atReplica: { write: 2, read: 2, glance: 2, follow: 1 },
    ambushes: { moments: /snapshot/, others: 0, rest_ms: 3_000 },
    compaction_ms: 300,
    replica_fault_ms: 600,
    faulty_ms: 6_000,
  },
  accounts: {
    atClient: { administer: 2, useAccount: 6 },
    atReplica: null,
    ambushes: {
      moments: /^proposing auth.(disable|userdelete|userchangepassword|userrevoke)/,
      others: 0,
      rest_ms: 1_000,
      strikes: ['overthrow', 'restarted follower', 'restarted follower', 'deaf follower', 'deaf follower'],
    },
    loose: /./,
    compaction_ms: null,
    // They take every error for final, and so must not be refused.
    clients: { principal: MEMBER, pause_ms: 300 },
    faulty_ms: 10_000,
  },
} as const satisfies Record<string, Focus>;

export type FocusName = keyof typeof focuses;
export const focusNames = Object.keys(focuses) as readonly FocusName[];

/** The focuses take turns. */
export const focusOf = (seed: number): FocusName => focusNames[seed % focusNames.length] as FocusName;
