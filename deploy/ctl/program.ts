/** quoratectl as a tree of commands. */
import { Command } from 'commander';
import { checkCommand } from './commands/check/check.js';
import { findSubcommand, unknownCommandText } from './support/command-names.js';
import { compactionCommand } from './commands/compaction.js';
import { completionCommand } from './commands/completion.js';
import { contextCommand } from './commands/context.js';
import { defragCommand } from './commands/defrag.js';
import { delCommand } from './commands/del.js';
import { electCommand } from './commands/elect.js';
import { endpointCommand } from './commands/endpoint/endpoint.js';
import { CommandFailure, exitCodes } from './support/command-error.js';
import { getCommand } from './commands/get.js';
import { diffCommand } from './commands/history/diff.js';
import { logCommand } from './commands/history/log.js';
import { undoCommand } from './commands/history/undo.js';
import { globalFlags } from './globals.js';
import { quoteText } from './go-format/quote.js';
import { leaseCommand } from './commands/lease.js';
import { lockCommand } from './commands/lock.js';
import { makeMirrorCommand } from './commands/make-mirror.js';
import { memberCommand } from './commands/member/member.js';
import { moveLeaderCommand } from './commands/move-leader.js';
import { putCommand } from './commands/put.js';
import { defineCommand } from './support/command-context.js';
import type { OpenContext, Run, CommandContext } from './support/command-context.js';
import { snapshotCommand } from './commands/snapshot/snapshot.js';
import { txnCommand } from './commands/txn.js';
import { usageOf } from './output/usage.js';
import { versionCommand } from './commands/version.js';
import { watchCommand } from './commands/watch.js';

export function buildProgram(open: OpenContext): Command {
  const program = new Command('quoratectl').helpOption(false).helpCommand(false);
  program.description("A command line client for Quorate, with etcdctl's commands.");
  for (const flag of globalFlags()) program.addOption(flag);
  program.argument('[words...]').action((words: readonly string[]) => showUsage(open(program), words, {}));
  const commands = [
    getCommand(open),
    putCommand(open),
    delCommand(open),
    txnCommand(open),
    compactionCommand(open),
    logCommand(open),
    diffCommand(open),
    undoCommand(open),
    watchCommand(open),
    leaseCommand(open, showGroup('lease')),
    lockCommand(open),
    electCommand(open),
    makeMirrorCommand(open),
    checkCommand(open, showGroup('check')),
    endpointCommand(open, showGroup('endpoint')),
    defragCommand(open),
    moveLeaderCommand(open),
    snapshotCommand(open, showGroup('snapshot')),
    versionCommand(open),
    memberCommand(open, showGroup('member')),
    contextCommand(open, showGroup('context')),
    completionCommand(open),
    defineCommand('help', 'Help about any command', open, showUsage, ['commands']).usage('[command]'),
  ];
  for (const command of commands) program.addCommand(command);
  return program;
}

const showUsage: Run<unknown> = async ({ program, terminal }, words) => {
  const command = commandAt(program, words);
  if (command === undefined) terminal.complain(`Unknown help topic [${words.map(backQuote).join(' ')}]\n`);
  terminal.out(usageOf(command ?? program, program));
};

const backQuote = (word: string): string => (word.includes('`') ? quoteText(word) : `\`${word}\``);

/** A group without a subcommand prints its usage. */
const showGroup =
  (name: string): Run<unknown> =>
  async (context: CommandContext, [word]) => {
    if (word === undefined) return showUsage(context, [name], {});
    const group = commandAt(context.program, [name]) ?? context.program;
    throw new CommandFailure(exitCodes.error, unknownCommandText(group, word));
  };

function commandAt(program: Command, words: readonly string[]): Command | undefined {
  return words.reduce<Command | undefined>((at, word) => (at === undefined ? at : findSubcommand(at, word)), program);
}
