/** Formats a node's status line and its log for scenarios. */
import { lastIndex } from '../../machines/raft/unstable-log.js';
import type { Node } from './cluster.js';
import { entryWords, mark, stateName } from './format.js';

export function statusWords({ id, actor }: Node): string {
  if (actor === null) return `${id} is down`;
  const { value, context } = actor.getSnapshot();
  const { hardState, leader, lastApplied, persistedIndex } = context;
  const stored = `last ${lastIndex(context)} persisted ${persistedIndex}`;
  const ends = `${stored} commit ${hardState.commitIndex} applied ${lastApplied}`;
  const rows = [...context.progress].map(
    ([to, row]) => `\n  ${to} ${row.state} match ${row.matchIndex} next ${row.nextIndex}`,
  );
  return `${id} ${stateName(value)} t${hardState.currentTerm} leader ${leader ?? '-'} ${ends}${rows.join('')}`;
}

export function logWords({ id, log }: Node): string {
  return [`${id} log from ${mark(log.start)}`, ...log.all.map((entry) => `  ${entryWords(entry)}`)].join('\n');
}
