/** Rules about the memory that keys, history and leases take. */
import { memoryCosts } from '../../common/api/memory.js';
import { fillsMemory, MEMORY_WARNING_SHARE, type StatusResult } from '../../common/operations/status.js';
import { counted, percent, sizeText } from '../../common/text/amounts.js';
import { down, highest, type Reported, type Rule, warning } from './cluster-view.js';
import { compactNow, DELETE_KEYS, keepCompacting } from './history-advice.js';

/** A smaller part of the memory is not worth a remedy. */
const NOTABLE_SHARE = 0.1;
/** A follower's limit may be this much of the leader's. It has spare memory beyond its limit. */
const FOLLOWER_SHARE_MIN = 0.75;

const MORE_MEMORY =
  'If you need the data, restart the members one at a time with more memory (docs/planning.md#memory).';

const shareUsed = ({ memory_in_use, memory_limit }: StatusResult): number => memory_in_use / memory_limit;

function waysToFreeMemory(member: Reported | undefined): readonly string[] {
  if (member === undefined) return ['Run doctor as root (--user) to see what uses the memory.'];
  const { status, report } = member;
  const revisions = status.revision - Math.max(0, report.compact_revision);
  const remedy: string[] = [];
  // One revision can have any number of changes.
  if (revisions > 0) remedy.push(compactNow(member), keepCompacting(report));
  if (report.leases * memoryCosts.lease >= NOTABLE_SHARE * status.memory_in_use) {
    remedy.push(`There are ${counted(report.leases, 'lease')}. Have your programs use fewer leases, or shorter TTLs.`);
  }
  return [...remedy, DELETE_KEYS];
}

/** Only the leader refuses puts, so it takes precedence over a member that is fuller. */
const fullMemory: Rule = (view) => {
  const { leader } = view;
  const isRefusing = leader !== undefined && fillsMemory(leader.status);
  const fullest = isRefusing ? leader : highest(view.own, ({ status }) => shareUsed(status));
  if (fullest === undefined || shareUsed(fullest.status) < MEMORY_WARNING_SHARE) return [];
  const { name, memory_in_use, memory_limit } = fullest.status;
  const details = {
    members: [name],
    evidence: [`Keys, history and leases use ${sizeText(memory_in_use)} of ${sizeText(memory_limit)} on ${name}.`],
    remedy: [...waysToFreeMemory(view.reports.find(({ id }) => id === fullest.id)), MORE_MEMORY],
  };
  if (isRefusing) return down('memory', `The memory of the leader ${name} is full, so puts are rejected.`, details);
  if (fillsMemory(fullest.status)) {
    const problem = `The memory of ${name} is full, so puts will be rejected as soon as it becomes the leader.`;
    return warning('memory', problem, details);
  }
  return warning('memory', `${name} uses ${percent(memory_in_use, memory_limit)} of its memory for data.`, details);
};

const unequalMemory: Rule = (view) => {
  const leader = view.leader?.status;
  if (leader === undefined) return [];
  return view.own
    .filter(({ status }) => status.memory_limit < FOLLOWER_SHARE_MIN * leader.memory_limit)
    .flatMap(({ status: { name, memory_limit } }) =>
      warning('unequal-memory', `${name} has much less memory than the leader ${leader.name}.`, {
        members: [name],
        evidence: [
          `The leader accepts up to ${sizeText(leader.memory_limit)} of data.`,
          `${name} has room for ${sizeText(memory_limit)}, and may run out of memory.`,
        ],
        remedy: [`Restart ${name} with the same memory limit and --max-old-space-size as the other members.`],
      }),
    );
};

export const memoryRules: readonly Rule[] = [fullMemory, unequalMemory];
