/** quoratectl as a tree of commands. */
import type { Command } from 'commander';
import { examplesOf } from '../../server/config/help-page.js';
import { archiveCommand } from './commands/archive/archive.js';
import { authCommand } from './commands/auth/auth.js';
import { roleCommand } from './commands/auth/role.js';
import { userCommand } from './commands/auth/user.js';
import { checkCommand } from './commands/check/check.js';
import { findSubcommand } from './command-line/command-names.js';
import { compactionCommand } from './commands/compaction.js';
import { completionCommand } from './commands/completion.js';
import { contextCommand } from './commands/context.js';
import { defragCommand } from './commands/defrag.js';
import { delCommand } from './commands/del.js';
import { doctorCommand } from './commands/doctor.js';
import { electCommand } from './commands/elect.js';
import { endpointCommand } from './commands/endpoint/endpoint.js';
import { getCommand } from './commands/get.js';
import { diffCommand } from './commands/history/diff.js';
import { logCommand } from './commands/history/log.js';
import { undoCommand } from './commands/history/undo.js';
import { globalFlags } from './globals.js';
import { quoteText } from './go-format/quote.js';
import { leaseCommand } from './commands/lease.js';
import { lockCommand } from './commands/lock.js';
import { locksCommand } from './commands/locks.js';
import { lsCommand } from './commands/ls.js';
import { makeMirrorCommand } from './commands/mirror/make-mirror.js';
import { memberCommand } from './commands/member/member.js';
import { moveLeaderCommand } from './commands/move-leader.js';
import { profileCommand } from './commands/diagnostics/profile.js';
import { putCommand } from './commands/put.js';
import { replicaCommand } from './commands/replica.js';
import { defineCommand } from './command-context.js';
import type { Run } from './command-context.js';
import { snapshotCommand } from './commands/snapshot/snapshot.js';
import { exportCommand, importCommand } from './commands/transfer/commands.js';
import { tasksCommand } from './commands/tasks.js';
import { txnCommand } from './commands/txn.js';
import { usageOf } from './output/usage.js';
import { usageCommand } from './commands/diagnostics/usage.js';
import { versionCommand } from './commands/version.js';
import { watchCommand } from './commands/watch.js';
import { workflowsCommand } from './commands/workflows.js';
import { topCommand } from './commands/diagnostics/top.js';

const examples = examplesOf('quoratectl', [
  ['Write a key', 'put /app/color blue'],
  ['Read all keys under a prefix', 'get /app/ --prefix'],
  ['Show the arguments and flags of a command', 'lease grant --help'],
]);

export function buildProgram(): Command {
  const program = defineCommand('quoratectl', "Use and manage a Quorate cluster, with etcdctl's commands", showUsage)
    .usage('<command>')
    .summary(examples);
  for (const flag of globalFlags()) program.addOption(flag);
  const help = defineCommand('help', 'Show the help for a command', showUsage, ['commands']).usage('[command]');
  const groups = {
    Keys: [getCommand(), putCommand(), delCommand(), lsCommand(), txnCommand(), watchCommand()],
    History: [logCommand(), diffCommand(), undoCommand(), compactionCommand()],
    'Leases and locks': [leaseCommand(), lockCommand(), locksCommand(), electCommand()],
    Recipes: [tasksCommand(), workflowsCommand()],
    Diagnostics: [doctorCommand(), topCommand(), usageCommand(), endpointCommand(), checkCommand(), profileCommand()],
    Cluster: [memberCommand(), moveLeaderCommand(), replicaCommand(), defragCommand()],
    'Backups and copies': [snapshotCommand(), archiveCommand(), exportCommand(), importCommand(), makeMirrorCommand()],
    'Access control': [authCommand(), userCommand(), roleCommand()],
    'This program': [contextCommand(), completionCommand(), versionCommand(), help],
  };
  for (const [heading, commands] of Object.entries(groups)) {
    for (const command of commands) program.addCommand(command.helpGroup(heading));
  }
  return program;
}

const showUsage: Run<unknown> = async ({ program, terminal }, words) => {
  const command = commandAt(program, words);
  if (command === undefined) terminal.complain(`Unknown help topic [${words.map(backQuote).join(' ')}]\n`);
  terminal.out(usageOf(command ?? program, program));
};

const backQuote = (word: string): string => (word.includes('`') ? quoteText(word) : `\`${word}\``);

function commandAt(program: Command, words: readonly string[]): Command | undefined {
  return words.reduce<Command | undefined>((at, word) => (at === undefined ? at : findSubcommand(at, word)), program);
}
