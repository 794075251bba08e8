/** The summaries in words, for `quoratectl` and the inspector. */
import { fromText } from '../../common/base/bytes.js';
import { counted } from '../../common/text/amounts.js';
import { durationText } from '../../common/text/durations.js';
import { printable, shownBytes } from '../../common/text/escaping.js';
import type { TaskRow, TaskSummary } from './task-summary.js';
import type { InstanceRow, WorkflowSummary } from './workflow-summary.js';

const REASON_LENGTH_MAX = 200;

export const shown = (text: string, length_max?: number): string => shownBytes(fromText(text), length_max);

const shortReason = (reason: string): string => shown(reason, REASON_LENGTH_MAX);

export const FAILED_COLUMNS = ['FAILED TASK', 'ATTEMPTS', 'ENDED', 'REASON'];

/** Any program may have written a record, so its optional fields can be of any type. */
export function failedCells({ name, attempt, endedAtMs, failure }: TaskRow, showReason = shortReason): string[] {
  const ended = typeof endedAtMs === 'number' ? new Date(endedAtMs).toJSON() : null;
  const reasons = [failure?.error ?? 'no reason is recorded', failure?.causes ?? []].flat();
  const reason = reasons.filter((each) => typeof each === 'string').join(': ');
  return [printable(name), String(attempt), ended?.replace(/\.\d+/, '') ?? '-', showReason(reason)];
}

export function taskNotes({ overdue, invalid }: TaskSummary): string[] {
  const notes: string[] = [];
  const [longest] = overdue;
  if (longest !== undefined) {
    const example = `"${shown(longest.name)}", by ${durationText(longest.overdue_ms)}`;
    notes.push(`Overdue: ${counted(overdue.length, 'task')}, such as ${example}. Start a worker, or add more.`);
  }
  const [first] = invalid;
  if (first !== undefined) {
    const example = `${shown(first.key)}: ${first.reason}`;
    notes.push(`Workers skip ${counted(invalid.length, 'value')} that they cannot read, such as ${example}`);
  }
  return notes;
}

export const SET_ASIDE_COLUMNS = ['SET ASIDE', 'STATE', 'REASON'];

export const setAsideCells = ({ id, state, reason = '' }: InstanceRow, showReason = shortReason): string[] => [
  shown(id),
  shown(state),
  showReason(reason),
];

export function workflowNotes({ overdue, invalid }: WorkflowSummary): string[] {
  const notes: string[] = [];
  if (overdue.length > 0) notes.push(`Overdue: the timers of ${counted(overdue.length, 'instance')}. Start a worker.`);
  const [first] = invalid;
  if (first !== undefined) {
    notes.push(`Workers skip ${counted(invalid.length, 'value')} that they cannot read, such as ${shown(first.key)}`);
  }
  return notes;
}
