/** `workflows`: the number of a workflow's instances in each state, those that are set aside, and their retry. */
import type { Command } from 'commander';
import { nameMeantBy, retryEach } from '../../../client/summaries/recipe-calls.js';
import { SET_ASIDE_COLUMNS, setAsideCells, shown, workflowNotes } from '../../../client/summaries/words.js';
import type { InstanceRow, WorkflowSummary } from '../../../client/summaries/workflow-summary.js';
import { counted, grouped } from '../../../common/text/amounts.js';
import { defineCommand, type Run } from '../command-context.js';
import { badArguments, CommandFailure, exitCodes, usageWithExample } from '../command-error.js';
import { boolFlag, countFlag } from '../command-line/flags.js';
import { alignedLines, type Output, unsupportedFormat } from '../output/printer.js';

const description = `The name is the one given to createWorkflow. In a namespace, put the namespace first.

Examples:
  quoratectl workflows orders
  quoratectl workflows orders --retry order-17`;

interface Flags {
  readonly limit: number;
  readonly retry: boolean;
  readonly retryAll: boolean;
  readonly skipEvent: boolean;
}

/** A summary with the instances that are shown. */
interface Listing extends WorkflowSummary {
  readonly shown: readonly InstanceRow[];
}

const DEFAULT_LIMIT = 20;

export const workflowsCommand = (): Command =>
  defineCommand('workflows', "Count a workflow's instances, and list or retry those set aside", workflows, ['keys'])
    .usage('<name> [--retry id...]')
    .summary(description)
    .addOption(countFlag('--limit', 'Most instances to list, the latest first; 0 for all').default(DEFAULT_LIMIT))
    .addOption(boolFlag('--retry', false, 'Let the named instances go on'))
    .addOption(boolFlag('--retry-all', false, 'Let all instances that are set aside go on'))
    .addOption(boolFlag('--skip-event', false, 'With --retry: drop the event that has failed'));

const workflows: Run<Flags> = async (context, [typed, ...given], flags) => {
  const example = 'workflows orders';
  if (typed === undefined) throw usageWithExample('workflows needs an argument', "a workflow's name", example);
  if (flags.retry && flags.retryAll) throw badArguments('--retry and --retry-all cannot be used together');
  if (flags.retry && given.length === 0)
    throw usageWithExample('--retry needs an argument', 'ids', `${example} --retry a`);
  if (!flags.retry && given.length > 0) throw usageWithExample('too many arguments for workflows', 'a name', example);
  if (flags.skipEvent && !flags.retry) throw badArguments('--skip-event needs --retry, with the ids of the instances');
  if (flags.limit < 0) throw badArguments(`--limit is ${flags.limit}; it must be 0 or more`);
  if (!(context.format() in listingOutput)) throw unsupportedFormat(context.format());
  const { summarize } = await import('../../../client/summaries/summarize.js');
  const { retry, workflowSummarizer } = await import('../../../client/summaries/workflow-summary.js');
  const client = await context.client();
  const name = await nameMeantBy(client, typed);
  const summary = flags.retry ? undefined : await summarize(client, workflowSummarizer(name));
  if (summary !== undefined && !flags.retryAll) {
    return context.print(listingOutput, { ...summary, shown: summary.setAside.slice(0, flags.limit || undefined) });
  }
  const ids = summary?.setAside.map(({ id }) => id) ?? [...new Set(given)];
  const retried = await retryEach(ids, (id) => retry(client, name, id, flags.skipEvent));
  await context.print(retriedOutput, [...retried]);
  const others = ids.filter((id) => !retried.has(id));
  if (others.length === 0) return;
  const some = others.slice(0, DEFAULT_LIMIT).map((id) => `"${shown(id)}"`);
  const text = `${counted(others.length, 'instance')} not retried: ${some.join(', ')}`;
  throw new CommandFailure(exitCodes.error, `${text}; an instance must exist, and be set aside`);
};

function linesOf(listing: Listing): string[] {
  const { name, counts, setAside, shown: rows, invalid } = listing;
  if (counts.length === 0 && invalid.length === 0) {
    return [`There are no instances below ${shown(name)}/instance/. To find a name, use quoratectl ls.`];
  }
  const lines = alignedLines([
    ['STATE', 'INSTANCES'],
    ...counts.map(([state, count]) => [shown(state), grouped(count)]),
  ]);
  if (rows.length > 0) {
    lines.push('', ...alignedLines([SET_ASIDE_COLUMNS, ...rows.map((row) => setAsideCells(row))]), '');
    if (rows.length < setAside.length)
      lines.push(`${grouped(setAside.length - rows.length)} more; --limit 0 lists all.`);
    lines.push('To retry, add --retry ID or --retry-all.');
  }
  return [...lines, ...workflowNotes(listing)];
}

const listingOutput: Output<Listing> = {
  simple: linesOf,
  json: ({ counts, setAside, shown: rows, overdue, invalid }) => ({
    counts: Object.fromEntries(counts),
    set_aside: rows.map(({ id, state, reason }) => ({ id, state, reason })),
    more: rows.length < setAside.length,
    overdue: overdue.length,
    invalid,
  }),
};

const retriedOutput: Output<readonly string[]> = {
  simple: (ids) => [`Retried ${counted(ids.length, 'instance')}`],
  json: (ids) => ({ retried: ids }),
};
