/** Rules about the quota: what fills it, and history that nobody compacts. */
import {
  fillsMemory,
  fillsQuota,
  hasNoSpace,
  type MemberReport,
  type StatusResult,
} from '../../common/operations/status.js';
import { counted, percent, sizeText } from '../../common/text/amounts.js';
import { quotedKey } from '../../common/text/escaping.js';
import { type ClusterView, DANGER, down, highest, type Reported, type Rule, warning } from './cluster-view.js';
import type { MemberAnswer } from './examination.js';
import { compactNow, DELETE_KEYS, keepCompacting } from './history-advice.js';
import { mainWriter, QUOTA_WARNING_SHARE, SET_LIMITS } from './load-rules.js';

const UNCOMPACTED_REVISIONS = 1_000_000;
/** A smaller part of the state is not worth a remedy. */
const NOTABLE_SHARE = 0.1;
const MAIN_SHARE = 0.5;
/** A report names at most this many prefixes. A shorter list covers all sampled keys. */
const PREFIXES_REPORTED = 5;
/** Below this much free quota, hardly any put fits. */
const SMALL_PUT_BYTES = 1024;

const SMALL_KEYS = 'The sampled keys are small. Look for a few large values.';

export function largestPrefixes({ prefixes }: MemberReport): readonly string[] {
  const sizes = prefixes.map(({ prefix, bytes: size }) => `${quotedKey(prefix)} ${sizeText(size)}`);
  return sizes.length === 0 ? [] : [`largest prefixes: ${sizes.join(', ')}`];
}

const revisionsKept = ({ status, report }: Reported): number => status.revision - Math.max(0, report.compact_revision);

/** A busy member leaves its estimate out of the report. Then nobody knows how much is history. */
const hasEstimate = ({ history_bytes, prefixes }: MemberReport): boolean => history_bytes > 0 || prefixes.length > 0;

/** The shares of the state. The keys' shares are meaningful only with an estimate. */
function sharesOf({ report, status }: Reported) {
  const { history_bytes, lease_bytes, prefixes } = report;
  const prefix_bytes = prefixes.reduce((sum, { bytes }) => sum + bytes, 0);
  // The parts are counted before the engine compresses them, so together they may exceed the bytes in use.
  const total = Math.max(status.db_size_in_use, Math.max(history_bytes, prefix_bytes) + lease_bytes);
  return {
    history: history_bytes / total,
    leases: lease_bytes / total,
    keys: (total - history_bytes - lease_bytes) / total,
    listed_prefixes: prefix_bytes / total,
    largest_prefix: (prefixes[0]?.bytes ?? 0) / total,
  };
}

/** The end of a headline, if leases or one prefix take most of the state. */
function mainPart(member: Reported): string {
  const shares = sharesOf(member);
  const [largest] = member.report.prefixes;
  if (largest !== undefined && shares.largest_prefix >= MAIN_SHARE) {
    return ` Most of the data is under ${quotedKey(largest.prefix)}.`;
  }
  return shares.leases >= MAIN_SHARE ? ' Most of the data is leases.' : '';
}

function partsOf(member: Reported): readonly string[] {
  const { report } = member;
  const { history, leases } = sharesOf(member);
  const line = (share: number, what: string): string => `About ${percent(share, 1)} of it is ${what}.`;
  const lines: string[] = [];
  if (hasEstimate(report)) lines.push(line(history, `history: ${revisionsKept(member)} revisions are kept`));
  if (leases >= NOTABLE_SHARE) lines.push(line(leases, counted(report.leases, 'lease')));
  return [...lines, ...largestPrefixes(report)];
}

/** [safety] It advises to drop only what was seen to take the space. */
function waysToFreeSpace(member: Reported): readonly string[] {
  const { history, leases, keys, listed_prefixes } = sharesOf(member);
  const remedy: string[] = [];
  if (history >= NOTABLE_SHARE) remedy.push(compactNow(member), keepCompacting(member.report));
  if (leases >= NOTABLE_SHARE) {
    remedy.push(
      'Stop the program that grants the leases (see `quoratectl top`). They then expire by their TTL.',
      `${DANGER} \`quoratectl lease list\` and \`quoratectl lease revoke ID\` end a lease now, and delete its keys.`,
    );
  }
  if (keys < MAIN_SHARE) return remedy;
  if (!hasEstimate(member.report)) return [...remedy, 'Run doctor again: the member was too busy to measure its data.'];
  const hasAllPrefixes = member.report.prefixes.length < PREFIXES_REPORTED;
  if (hasAllPrefixes && listed_prefixes < NOTABLE_SHARE) return [...remedy, SMALL_KEYS];
  return [...remedy, DELETE_KEYS];
}

/** Full memory raises the same alarm. */
const hasFullQuota = (status: StatusResult): boolean =>
  hasNoSpace(status) && (!fillsMemory(status) || fillsQuota(status.db_size_in_use, status.db_size_quota));

/** Only the leader refuses puts, so its quota takes precedence over that of a fuller member. */
function fullestMember({ own, leader }: ClusterView): MemberAnswer | undefined {
  if (leader !== undefined && hasFullQuota(leader.status)) return leader;
  const limited = own.filter(({ status }) => status.db_size_quota > 0);
  return highest(limited, ({ status }) => status.db_size_in_use / status.db_size_quota);
}

function refusedPuts({ db_size_in_use, db_size_quota }: StatusResult): string {
  const free_bytes = db_size_quota - db_size_in_use;
  if (free_bytes < SMALL_PUT_BYTES) return 'puts are rejected';
  return `puts are rejected unless they fit in the last ${sizeText(free_bytes)}`;
}

export const quota: Rule = (view) => {
  const fullest = fullestMember(view);
  if (fullest === undefined) return [];
  const { name, db_size_in_use, db_size_quota } = fullest.status;
  const isFull = hasFullQuota(fullest.status);
  if (!isFull && db_size_in_use < QUOTA_WARNING_SHARE * db_size_quota) return [];

  const evidence = [`${name} uses ${sizeText(db_size_in_use)} of ${sizeText(db_size_quota)}.`];
  const remedy: string[] = [];
  const member = view.reports.find(({ id }) => id === fullest.id);
  if (member === undefined) {
    remedy.push('Run doctor as root (--user) to see whether history, keys or leases use the space.');
  } else {
    evidence.push(...partsOf(member), ...mainWriter(view, member));
    remedy.push(...waysToFreeSpace(member));
  }
  remedy.push('If you need the data, restart the members one at a time with a larger --quota-backend-bytes.');
  const culprit = member === undefined ? '' : mainPart(member);
  if (culprit !== '') remedy.push(SET_LIMITS);

  const details = { members: [name], evidence, remedy };
  if (isFull && fullest === (view.leader ?? fullest)) {
    return down('quota', `The quota is full, so ${refusedPuts(fullest.status)}.${culprit}`, details);
  }
  return warning('quota', `${percent(db_size_in_use, db_size_quota)} of the quota is used.${culprit}`, details);
};

/** Some clients compact by themselves, as Kubernetes does, so the flag alone says nothing. */
export const noCompaction: Rule = (view) => {
  const [member] = view.reports;
  if (member === undefined || member.report.auto_compaction || quota(view).length > 0) return [];
  const { status, report } = member;
  const kept = revisionsKept(member);
  const isLarge = status.db_size_quota > 0 && report.history_bytes >= status.db_size_quota / 4;
  if (kept < UNCOMPACTED_REVISIONS && !isLarge) return [];
  return warning('no-compaction', 'History is not compacted, and will grow until the quota is full.', {
    evidence: [
      `${kept} revisions are kept, and the data uses ${sizeText(status.db_size_in_use)}.${mainPart(member)}`,
      ...mainWriter(view, member),
    ],
    remedy: [compactNow(member), keepCompacting(report)],
  });
};
