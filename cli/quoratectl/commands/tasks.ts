/** `tasks`: the number of tasks in each state, the overdue and the failed tasks, and their retry. */
import type { Command } from 'commander';
import { nameMeantBy, retryEach } from '../../../client/summaries/recipe-calls.js';
import type { TaskRow, TaskSummary } from '../../../client/summaries/task-summary.js';
import { FAILED_COLUMNS, failedCells, shown, taskNotes } from '../../../client/summaries/words.js';
import { counted, grouped } from '../../../common/text/amounts.js';
import { type CommandContext, defineCommand, type Run } from '../command-context.js';
import { badArguments, CommandFailure, exitCodes, usageWithExample } from '../command-error.js';
import { boolFlag, countFlag } from '../command-line/flags.js';
import { alignedLines, type Output, TABLE_ROWS_MAX, unsupportedFormat } from '../output/printer.js';
import type { Rows } from '../output/table.js';

const description = `The prefix is the one given to createTaskScheduler. In a namespace, put the namespace first.
A retried task gets one more attempt if it has none left. -w json adds the stack of each error.

Examples:
  quoratectl tasks jobs
  quoratectl tasks jobs --retry invoice-17 invoice-18`;

interface TasksFlags {
  readonly limit: number;
  readonly retry: boolean;
  readonly retryAll: boolean;
}

/** A summary with the failed tasks that are shown. */
interface Listing extends TaskSummary {
  readonly shown: readonly TaskRow[];
}

const DEFAULT_LIMIT = 20;

export const tasksCommand = (): Command =>
  defineCommand('tasks', "Count a scheduler's tasks, and list or retry the failed ones", tasks, ['keys'])
    .usage('<prefix> [--retry name...]')
    .summary(description)
    .addOption(countFlag('--limit', 'Most failed tasks to list, the latest first; 0 for all').default(DEFAULT_LIMIT))
    .addOption(boolFlag('--retry', false, 'Schedule the named failed tasks again'))
    .addOption(boolFlag('--retry-all', false, 'Schedule all failed tasks again, except canceled ones'));

const tasks: Run<TasksFlags> = async (context, [typed, ...names], { limit, retry, retryAll }) => {
  if (typed === undefined) throw usageWithExample('tasks needs an argument', "a scheduler's prefix", 'tasks jobs');
  if (retry && retryAll) throw badArguments('--retry and --retry-all cannot be used together');
  if (retry && names.length === 0) throw usageWithExample('--retry needs an argument', 'names', 'tasks jobs --retry a');
  if (!retry && names.length > 0) throw usageWithExample('too many arguments for tasks', 'a prefix', 'tasks jobs');
  if (limit < 0) throw badArguments(`--limit is ${limit}; it must be 0 or more`);
  const format = context.format();
  if (!(format in (retry || retryAll ? retriedOutput : listingOutput))) throw unsupportedFormat(format);
  const { summarize } = await import('../../../client/summaries/summarize.js');
  const { taskSummarizer } = await import('../../../client/summaries/task-summary.js');
  const client = await context.client();
  const prefix = await nameMeantBy(client, typed, 'task/');
  if (retry) return retryTasks(context, prefix, [...new Set(names)]);
  const summary = await summarize(client, taskSummarizer(prefix));
  if (retryAll) {
    const failed = summary.failed.flatMap(({ name, canceled }) => (canceled ? [] : name));
    return retryTasks(context, prefix, failed.reverse());
  }
  const listing = { ...summary, shown: summary.failed.slice(0, limit || undefined) };
  if (format === 'table' && listing.shown.length > TABLE_ROWS_MAX) {
    throw badArguments(`more than ${grouped(TABLE_ROWS_MAX)} tasks are too many for a table; use another format`);
  }
  await context.print(listingOutput, listing);
  if (format === 'table') context.terminal.out(`${[countsLine(listing), ...notesOf(listing)].join('\n')}\n`);
};

async function retryTasks(context: CommandContext, prefix: string, names: readonly string[]): Promise<void> {
  const { retry } = await import('../../../client/summaries/task-summary.js');
  const client = await context.client();
  const retried = await retryEach(names, (name) => retry(client, prefix, name));
  await context.print(retriedOutput, [...retried]);
  const others = names.filter((name) => !retried.has(name));
  if (others.length === 0) return;
  const some = others.slice(0, DEFAULT_LIMIT).map((name) => `"${shown(name)}"`);
  const text = `${counted(others.length, 'task')} not retried: ${some.join(', ')}`;
  throw new CommandFailure(exitCodes.error, `${text}; a task must exist, have failed, and fit into a request`);
}

const countsLine = ({ counts }: Listing): string =>
  Object.entries(counts)
    .map(([state, count]) => `${state} ${grouped(count)}`)
    .join('  ');

const tableOf = (listing: Listing): Rows => ({
  titles: FAILED_COLUMNS,
  rows: listing.shown.map((task) => failedCells(task)),
});

function notesOf(listing: Listing): string[] {
  const { prefix, counts, failed, shown: rows, invalid } = listing;
  const notes = taskNotes(listing);
  if (invalid.length === 0 && Object.values(counts).every((count) => count === 0)) {
    notes.push(`There are no tasks below ${shown(prefix)}/task/. To find a prefix, use quoratectl ls.`);
  }
  if (rows.length < failed.length) notes.push(`${grouped(failed.length - rows.length)} more; --limit 0 lists all.`);
  if (failed.length > 0) notes.push('To retry, add --retry NAME or --retry-all.');
  return notes;
}

const listingOutput: Output<Listing> = {
  simple: (listing) => {
    const { titles, rows } = tableOf(listing);
    const table = rows.length === 0 ? [] : ['', ...alignedLines([titles, ...rows]), ''];
    return [countsLine(listing), ...table, ...notesOf(listing)];
  },
  table: tableOf,
  json: ({ counts, failed, shown: rows, overdue, invalid }) => ({
    counts,
    overdue: { count: overdue.length, ...overdue[0] },
    failed: rows.map(({ name, attempt, canceled, endedAtMs, failure }) => {
      const { worker, error, causes, stack } = failure ?? {};
      return { name, attempt, canceled, ended_at_ms: endedAtMs, worker, error, causes, stack };
    }),
    more: rows.length < failed.length,
    invalid,
  }),
};

const retriedOutput: Output<readonly string[]> = {
  simple: (names) => [`Retried ${counted(names.length, 'task')}`],
  json: (names) => ({ retried: names }),
};
