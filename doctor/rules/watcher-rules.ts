/** Rules about the memory that watchers take. */
import { MEMORY_WARNING_SHARE } from '../../common/operations/status.js';
import { percent, sizeText } from '../../common/text/amounts.js';
import { highest, type Reported, type Rule, warning } from './cluster-view.js';

const REMEDY = [
  'Run `quoratectl top` to see which clients have the most watchers.',
  'Watch prefixes instead of single keys, or limit `watchers` with --limits-file (docs/sharing-a-cluster.md).',
  'If you need the watchers, restart the members one at a time with more memory (docs/planning.md#memory).',
];

const shareUsed = ({ report }: Reported): number => report.watcher_memory_in_use / report.watcher_memory_limit;

const useOf = ({ name, report }: Reported): string =>
  `Watchers use ${sizeText(report.watcher_memory_in_use)} of ${sizeText(report.watcher_memory_limit)} on ${name}.`;

export const watcherMemory: Rule = ({ reports }) => {
  const nearlyFull = reports.filter((member) => shareUsed(member) > MEMORY_WARNING_SHARE);
  const fullest = highest(nearlyFull, shareUsed);
  if (fullest === undefined) return [];
  const share = percent(fullest.report.watcher_memory_in_use, fullest.report.watcher_memory_limit);
  return warning('watcher-memory', `${fullest.name} uses ${share} of its memory for watchers.`, {
    members: nearlyFull.map(({ name }) => name),
    evidence: [...reports.map(useOf), 'A full member rejects new watchers.'],
    remedy: REMEDY,
  });
};
