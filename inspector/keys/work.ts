/** The tasks and the workflow of a prefix, and their retry. The summaries are those of `quoratectl`. */
import type { Client } from '../../client/index.js';
import { scanChildren } from '../../client/listing/children.js';
import type { Readable } from '../../client/listing/readable.js';
import { retryTask } from '../../client/recipes/tasks/operations.js';
import { recordKey } from '../../client/recipes/tasks/task-records.js';
import { retryInstance } from '../../client/recipes/workflows/operations.js';
import { keysOf } from '../../client/recipes/workflows/records.js';
import { Scope } from '../../client/scope/scope.js';
import { nameMeantBy } from '../../client/summaries/recipe-calls.js';
import type { Overdue, Summarizer } from '../../client/summaries/summarize.js';
import { type TaskRow, type TaskSummary, taskSummarizer } from '../../client/summaries/task-summary.js';
import * as words from '../../client/summaries/words.js';
import { type InstanceRow, type WorkflowSummary, workflowSummarizer } from '../../client/summaries/workflow-summary.js';
import { badRequest, isError } from '../../common/api/errors.js';
import { fromText, toText } from '../../common/base/bytes.js';
import { grouped } from '../../common/text/amounts.js';
import { durationText } from '../../common/text/durations.js';
import type { JsonBody } from '../json-http.js';
import { revisionIn, textIn } from './fields.js';
import { keyText } from './key-text.js';
import { LiveCopies } from './live-copies.js';
import type { FailedWork, ResultOf, ShownTable, ShownWork, WriteOutcome } from './protocol.js';

const FAILED_ROWS_MAX = 50;
const OVERDUE_ROWS_MAX = 5;
const REASON_LENGTH_MAX = 1_000;

const longReason = (reason: string): string => words.shown(reason.replace(/\s+/g, ' '), REASON_LENGTH_MAX);

export function workReader(client: Client, editable: boolean): (body: JsonBody) => Promise<ResultOf<'work'>> {
  const taskCopies = new LiveCopies<TaskRow>(client);
  const instanceCopies = new LiveCopies<InstanceRow>(client);
  return async (body) => {
    const typed = textIn(body, 'prefix');
    const name = await nameMeantBy(client, typed);
    const outcomes = await Promise.allSettled([
      read(client, taskCopies, taskSummarizer(name), shownTasks),
      read(client, instanceCopies, workflowSummarizer(name), shownWorkflow),
    ]);
    const errors = outcomes.flatMap((each) => (each.status === 'rejected' ? [each.reason as Error] : []));
    const found = outcomes.flatMap((each) => (each.status === 'fulfilled' ? each.value : []));
    // A narrow permission covers only the tasks, or only the workflow.
    const error = errors.find((each) => found.length === 0 || !isError(each, 'PermissionDenied'));
    if (error !== undefined) throw error;
    return { work: found.filter((each) => each !== 'reading'), isReading: found.includes('reading'), editable };
  };
}

/** Empty if there are no such records. Counting them also proves the permission, and that there is a leader. */
async function read<Row, Summary>(
  client: Client,
  copies: LiveCopies<Row>,
  { source, summaryOf }: Summarizer<Row, Summary>,
  show: (summary: Summary) => ShownWork,
): Promise<(ShownWork | 'reading')[]> {
  const { earliest_ms } = await Scope.ofCall(client).time();
  const prefixes = [source.key, source.secondPrefix ?? []].flat();
  const counts = await Promise.all(prefixes.map((key) => client.kv.get(key, { prefix: true, countOnly: true })));
  if (counts.every(({ count }) => count === 0)) return [];
  const found = await copies.read(source, Math.max(...counts.map(({ header }) => header.revision)));
  return [found === undefined ? 'reading' : show(summaryOf(found, earliest_ms))];
}

function shownTasks(summary: TaskSummary): ShownWork {
  const { prefix, counts, failed, overdue } = summary;
  return {
    kind: 'tasks',
    prefix,
    counts: Object.entries(counts),
    failedColumns: words.FAILED_COLUMNS,
    failed: failed.slice(0, FAILED_ROWS_MAX).map((task): FailedWork => {
      const key = keyText(fromText(recordKey(prefix, task.name)));
      return { name: task.name, key, seen: task.revision, cells: words.failedCells(task, longReason) };
    }),
    overdue: overdueTable('OVERDUE TASK', overdue),
    notes: [...words.taskNotes(summary), ...moreNote(failed.length, 'tasks')],
  };
}

function shownWorkflow(summary: WorkflowSummary): ShownWork {
  const { name: prefix, counts, setAside, overdue } = summary;
  return {
    kind: 'workflows',
    prefix,
    counts: counts.map(([state, count]) => [words.shown(state), count]),
    failedColumns: words.SET_ASIDE_COLUMNS,
    failed: setAside.slice(0, FAILED_ROWS_MAX).map((row): FailedWork => {
      const key = keyText(fromText(keysOf(prefix, row.id).instance));
      return { name: row.id, key, seen: row.revision, cells: words.setAsideCells(row, longReason) };
    }),
    overdue: overdueTable('OVERDUE INSTANCE', overdue),
    notes: [...words.workflowNotes(summary), ...moreNote(setAside.length, 'workflows')],
  };
}

const overdueTable = (title: string, overdue: readonly Overdue[]): ShownTable => ({
  columns: [title, 'OVERDUE BY'],
  rows: overdue.slice(0, OVERDUE_ROWS_MAX).map(({ name, overdue_ms }) => [words.shown(name), durationText(overdue_ms)]),
});

const moreNote = (failed: number, command: string): string[] =>
  failed <= FAILED_ROWS_MAX
    ? []
    : [`The latest ${FAILED_ROWS_MAX} of ${grouped(failed)} are listed. quoratectl ${command} lists or retries all.`];

/** Retries a task or an instance, unless its record has changed since the user saw it. */
export async function retryWork(client: Client, body: JsonBody): Promise<WriteOutcome> {
  const kind = textIn(body, 'kind');
  if (kind !== 'tasks' && kind !== 'workflows') throw badRequest(`kind is "${kind}"; it must be tasks or workflows`);
  const prefix = textIn(body, 'prefix');
  const name = textIn(body, 'name');
  const seen = revisionIn(body, 'seen', 1);
  const key = kind === 'tasks' ? recordKey(prefix, name) : keysOf(prefix, name).instance;
  const written = await (kind === 'tasks'
    ? retryTask(client, prefix, name, undefined, seen)
    : retryInstance(Scope.ofCall(client), prefix, name, body['skipsEvent'] === true, seen));
  const revision = written ? seen : ((await client.kv.get(key, { keysOnly: true })).kvs[0]?.modRevision ?? 0);
  return { written, revision, key: keyText(fromText(key)) };
}

/** The search for work reads this many folders, and this many entries of each. */
const FOLDERS_MAX = 60;
const ENTRIES_MAX = 30;
const RECIPE_FOLDER = /\/(task|instance|finished)\/$/;

/** The prefixes nearest to the root that look like those of a scheduler or a workflow. It may miss some. */
export async function findWork(readable: Readable): Promise<ResultOf<'workPrefixes'>> {
  const found: string[] = [];
  const folders = [''];
  for (const [at, folder] of folders.entries()) {
    if (at >= FOLDERS_MAX) break;
    const inner = await subfoldersOf(readable, folder);
    if (inner.some((path) => RECIPE_FOLDER.test(path))) found.push(folder.slice(0, -1) || '/');
    else folders.push(...inner);
  }
  return found;
}

async function subfoldersOf(readable: Readable, folder: string): Promise<string[]> {
  const subfolders: string[] = [];
  let entries = 0;
  for await (const children of scanChildren(readable.get, fromText(folder), { keys_max: ENTRIES_MAX })) {
    subfolders.push(...children.flatMap(({ kv, start }) => (kv === null ? (toText(start) ?? []) : [])));
    entries += children.length;
    if (entries >= ENTRIES_MAX) break;
  }
  return subfolders;
}
