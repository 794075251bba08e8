/** Rules about speed and space: disks, event loops, links and backups. */
import { diskTrouble, longestWriteMs, type MemberReport } from '../../common/operations/status.js';
import { listed, sizeText } from '../../common/text/amounts.js';
import { durationText, MINUTE_MS } from '../../common/text/durations.js';
import { quorumSize } from '../../machines/raft/quorum.js';
import { absentVoters, type ClusterView, finding, type Rule, warning } from './cluster-view.js';
import { farServer, slowLink } from './distance-rules.js';
import { limitRules } from './limit-rules.js';
import { busyClient, fillingUp, hasOverload, overloaded } from './load-rules.js';
import { memoryRules } from './memory-rules.js';
import { noCompaction, quota } from './quota-rules.js';

/** Medians are judged, because a healthy member under load has slow moments too. */
const LATE_LOOP_MS = 100;
/** A put that waits this long for a disk fails with the usual timeout. */
const STALLED_MS = 5_000;
const DISK_LEFT_BYTES = 256 * 1024 * 1024;
const DISK_LEFT_SHARE = 0.05;
const UNSCHEDULED_BACKUP_MS = 7 * 86_400_000;

/** The voters whose disks are stalled, if the others do not form a quorum. Reads need no disk, and may continue. */
export function disksThatStopWrites(view: ClusterView): readonly string[] {
  const stalled_ms = view.has_read ? STALLED_MS : view.election_timeout_ms;
  const answering = view.own.filter(({ status }) => !status.is_learner);
  const stalled = answering
    .filter(({ status }) => (status.vitals?.log_sync_under_way_ms ?? 0) >= stalled_ms)
    .map(({ status }) => status.name);
  const voters = view.voters.length > 0 ? view.voters.length : answering.length;
  const unable = new Set([...stalled, ...absentVoters(view).map(({ name }) => name)]);
  return voters - unable.size < quorumSize(voters) ? stalled : [];
}

const slowDisk: Rule = (view) =>
  view.own.flatMap(({ status: { name, vitals, queue } }) => {
    if (vitals === null) return [];
    const trouble = diskTrouble(vitals, view.election_timeout_ms, queue?.was_busy);
    if (trouble === null) return [];
    const what =
      trouble === 'stuck'
        ? `has been stalled for ${durationText(longestWriteMs(vitals))}`
        : `is slow: an fsync takes ${durationText(Math.max(vitals.log_sync_p50_ms, vitals.store_write_p50_ms))}`;
    const severity = disksThatStopWrites(view).includes(name) ? 'down' : 'warning';
    return finding(severity)('slow-disk', `The disk of ${name} ${what}.`, {
      members: [name],
      evidence: [
        `In the last minute, the median log fsync took ${durationText(vitals.log_sync_p50_ms)}, and the slowest ` +
          `${durationText(vitals.log_sync_max_ms)}. A healthy disk needs under 10 ms.`,
        `The median store write took ${durationText(vitals.store_write_p50_ms)}.`,
      ],
      remedy: ['Find out what else uses that disk.', `Move the data directory of ${name} to a dedicated local SSD.`],
    });
  });

/** The longest pause of a drill that the member's vitals may still show, with a margin for its own delays. */
function drilledMs(report: MemberReport | null): number {
  const pauses = (report?.events ?? []).flatMap(({ at_ms, fields }) => {
    const { drill, for_ms } = Object.fromEntries(fields.map(({ name, value }) => [name, value]));
    const age_ms = (report?.wall_ms ?? 0) - at_ms - Number(for_ms);
    return drill === 'pause' && age_ms < 2 * MINUTE_MS ? Number(for_ms) + 1_000 : [];
  });
  return Math.max(0, ...pauses);
}

const lateLoop: Rule = ({ own, election_timeout_ms }) =>
  own.flatMap(({ status: { name, vitals }, report }) => {
    if (vitals === null) return [];
    const { event_loop_delay_p50_ms: usual_ms, event_loop_delay_max_ms: worst_ms } = vitals;
    if (usual_ms < LATE_LOOP_MS && worst_ms < Math.max(election_timeout_ms, drilledMs(report))) return [];
    return warning('late-event-loop', `The event loop of ${name} was delayed by up to ${durationText(worst_ms)}.`, {
      members: [name],
      evidence: [
        `In the last minute, the median delay was ${durationText(usual_ms)}.`,
        `A leader that is delayed by ${durationText(election_timeout_ms)} loses its leadership.`,
      ],
      remedy: [`Give ${name} more CPU or memory.`, 'Check that its process is not paused or swapping.'],
    });
  });

/** A large disk that is nearly full is not a problem while the state could still grow to its quota. */
const diskSpace: Rule = ({ reports }) =>
  reports
    .filter(({ report: { disk_free_bytes: free, disk_total_bytes: total }, status }) => {
      const needed = Math.max(
        Math.min(DISK_LEFT_BYTES, total / 4),
        status.db_size,
        Math.min(DISK_LEFT_SHARE * total, status.db_size_quota),
      );
      return total > 0 && free < needed;
    })
    .flatMap(({ name, report, status }) =>
      warning('little-disk', `${name} has ${sizeText(report.disk_free_bytes)} of disk space left.`, {
        members: [name],
        evidence: [
          `The disk holds ${sizeText(report.disk_total_bytes)}, and the database uses ${sizeText(status.db_size)}.`,
          'A member exits when its disk is full.',
        ],
        remedy: [`Free space on the disk with the data directory of ${name}, or enlarge it.`],
      }),
    );

const backups: Rule = ({ reports, own }) => {
  const ages = reports.map(({ report }) => report.backup_age_ms).filter((age_ms) => age_ms >= 0);
  const uptime_ms = Math.max(0, ...reports.map(({ report }) => report.uptime_ms));
  const intervals = reports.map(({ report }) => report.backup_interval_ms).filter((each) => each > 0);
  const failing = own.filter(({ status }) => status.backup_error !== '').map(({ status }) => status);
  const age_ms = ages.length === 0 ? uptime_ms : Math.min(...ages);
  // A member that has just started has had no time to write a backup.
  const isOverdue =
    Math.min(age_ms, uptime_ms) >
    (intervals.length === 0 ? UNSCHEDULED_BACKUP_MS : 2 * Math.min(...intervals) + 10_000);
  if (!isOverdue && failing.length === 0) return [];
  const names = failing.map(({ name }) => name);
  const overdue =
    ages.length === 0
      ? `No backup has been made in ${durationText(age_ms)}.`
      : `The newest backup is ${durationText(age_ms)} old.`;
  return warning('no-recent-backup', isOverdue ? overdue : `Scheduled backups are failing on ${listed(names)}.`, {
    members: names,
    evidence: failing.map(({ name, backup_error }) => `${name}: ${backup_error}`),
    remedy: [
      'Make a backup now: run `quoratectl snapshot save backup.db`.',
      intervals.length === 0
        ? 'Schedule backups with --backup-dir (docs/backup.md).'
        : 'Check that --backup-dir is writable and has free space.',
    ],
  });
};

/** An overload explains late event loops and late heartbeats. */
const unlessOverloaded =
  (rule: Rule): Rule =>
  (view) =>
    hasOverload(view) ? [] : rule(view);

const speedRules = [slowDisk, unlessOverloaded(lateLoop), unlessOverloaded(slowLink)];

export const resourceRules: readonly Rule[] = [
  quota,
  ...memoryRules,
  overloaded,
  busyClient(speedRules),
  fillingUp,
  ...limitRules,
  farServer,
  ...speedRules,
  diskSpace,
  noCompaction,
  backups,
];
