/** `replica list`: the replicas that answer, and how old their copies are. */
import type { Command } from 'commander';
import type { ReplicaStatus } from '../../../common/api/replica-status.js';
import { printable } from '../../../common/text/escaping.js';
import { ageText, reasonText, stateText } from '../../../doctor/rules/replica-rules.js';
import { defineCommand, defineGroup, type Run } from '../command-context.js';
import { usageWithExample } from '../command-error.js';
import { alignedLines, type Output } from '../output/printer.js';

const ANSWERS_WITHIN_MS = 1_000;

const description = `Needs no member and no login, so it also works at a disconnected site.
A replica that does not reply within 1 s is not listed; over a slow link, raise --command-timeout.`;

export const replicaCommand = (): Command =>
  defineGroup('replica', 'Check the read replicas').addCommand(
    defineCommand('list', 'List the reachable replicas, with their state and age', list).summary(description),
  );

const list: Run<unknown> = async (context, words) => {
  if (words.length > 0) throw usageWithExample('too many arguments for replica list', 'none', 'replica list -w json');
  const { globals, settings, terminal } = context;
  const print = await context.printer(output);
  const within_ms = settings.has('command-timeout') ? globals.commandTimeout : ANSWERS_WITHIN_MS;
  const replicas = await (await import('../cluster/connect.js')).listReplicas(globals, within_ms);
  print(replicas);
  if (replicas.length === 0) terminal.complain(`No replica of cluster "${globals.clusterName}" answers.\n`);
};

const prefixText = (prefix: string): string => (/^[^\s"]+$/.test(prefix) ? prefix : JSON.stringify(prefix));

const rowOf = (replica: ReplicaStatus, revisionLabel = ''): string[] =>
  [
    replica.name,
    stateText(replica.state),
    replica.prefixes.map(prefixText).join(' ') || '(all keys)',
    `${revisionLabel}${replica.revision}`,
    ageText(replica),
    reasonText(replica),
  ].map(printable);

const output: Output<readonly ReplicaStatus[]> = {
  simple: (replicas) => alignedLines(replicas.map((each) => rowOf(each, 'revision '))),
  table: (replicas) => ({
    titles: ['NAME', 'STATE', 'PREFIXES', 'REVISION', 'AGE', 'REASON'],
    rows: replicas.map((each) => rowOf(each)),
  }),
  json: (replicas) => ({
    replicas: replicas.map((each) => ({ ...each, new_copy: each.new_copy ? { ...each.new_copy } : null })),
  }),
};
