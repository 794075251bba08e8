/** Runs one command line from its words to an exit code. */
import type { Command } from 'commander';
import { isError } from '../../common/api/errors.js';
import { redacted } from '../../common/text/secrets.js';
import { within } from '../../server/system/clock.js';
import { readCommandLine } from './command-line/arguments.js';
import type { CommandLine } from './command-line/arguments.js';
import { unknownCommandText } from './command-line/command-names.js';
import { requireUtf8 } from './command-line/encoding.js';
import type { Connection } from './cluster/connect.js';
import { explanationOf } from './output/explain-errors.js';
import { badArguments, CommandFailure, exitCodes, SilentFailure } from './command-error.js';
import { globalVariables, shownSetting, variableOf } from './globals.js';
import type { Globals } from './globals.js';
import { formatOf, loadPrinter } from './output/printer.js';
import { buildProgram } from './program.js';
import { type CommandContext, runOf } from './command-context.js';
import { completeLogin, type Login } from './cluster/login.js';
import { settingsBeside } from './settings/settings.js';
import { sharedCredentials } from './settings/shared-credentials.js';
import type { Environment, Settings } from '../../server/config/client-settings.js';
import { misspelledVariables, variablesError } from '../../server/config/variables.js';
import type { Terminal } from './terminal/terminal.js';
import { usageOf } from './output/usage.js';

export interface RunOptions {
  readonly terminal: Terminal;
  readonly environment: Environment;
  readonly connect: (globals: Globals) => Promise<Connection>;
}

/** The hidden command that completion scripts call. */
const COMPLETING = '__complete';
/** How long a command gets to finish after its connections were closed, as when the cluster is absent. */
const CLEAN_UP_MS = 1_000;

export async function runCommandLine(words: readonly string[], surroundings: RunOptions): Promise<number> {
  const { terminal, environment } = surroundings;
  const connections: Connection[] = [];
  let firstGlobals: Globals | undefined;
  const { promise: interrupted, reject: interrupt } = Promise.withResolvers<never>();
  const connect = async (globals: Globals): Promise<Connection> => {
    firstGlobals ??= globals;
    const connection = await surroundings.connect(globals);
    connections.push(connection);
    void connection.absence?.suspected.then((found) => terminal.complain(`${found}. Waiting in case it is starting\n`));
    connection.absence?.known.catch(interrupt);
    return connection;
  };
  const program = buildProgram();
  let running = Promise.resolve();
  try {
    if (words[0] === COMPLETING) {
      const { complete } = await import('./completion/complete.js');
      terminal.out(await complete(words.slice(1), { ...surroundings, program }));
      return exitCodes.success;
    }
    const line = await readLine(program, words, environment);
    checkVariables(program, line, environment);
    requireUtf8(words, line, terminal);
    running = runCommand(program, line, { terminal, environment, connect });
    await Promise.race([running, interrupted]);
    return exitCodes.success;
  } catch (error) {
    const absent = connections.map(({ absence }) => absence?.suspicion()).find((found) => found !== undefined);
    return report(error, terminal, absent, firstGlobals);
  } finally {
    for (const connection of connections) await connection.close();
    await within(CLEAN_UP_MS, Promise.allSettled([running]));
    terminal.flush();
  }
}

async function readLine(program: Command, words: readonly string[], environment: Environment): Promise<CommandLine> {
  const readWith = (added: Settings): CommandLine =>
    readCommandLine(
      program,
      words,
      (command, flags) => new Map([...settingsBeside(program, environment, command, flags), ...added]),
    );
  const line = readWith(new Map());
  const shared = await sharedCredentials(line, environment);
  return shared.size === 0 ? line : readWith(shared);
}

const flagsBelow = ({ options, commands }: Command): readonly string[] => [
  ...options.map((option) => option.name()),
  ...commands.flatMap(flagsBelow),
];

/** Only the global flags have variables, so one that is named after a command's flag is refused too. */
function checkVariables(program: Command, { flags, helpWanted }: CommandLine, environment: Environment): void {
  if (helpWanted || (flags as Globals).allowUnknownVariables) return;
  const error = variablesError(misspelledVariables(environment, flagsBelow(program), globalVariables()));
  if (error !== undefined) throw badArguments(error);
}

async function runCommand(program: Command, line: CommandLine, surroundings: RunOptions): Promise<void> {
  const { command, words, flags, helpWanted } = line;
  const run = runOf(command);
  if (helpWanted || (run === undefined && words.length === 0)) surroundings.terminal.out(usageOf(command, program));
  else if (run === undefined) throw new CommandFailure(exitCodes.error, unknownCommandText(command, words[0] ?? ''));
  else await run(openContext(program, line, surroundings), words, flags);
}

function openContext(
  program: Command,
  line: CommandLine,
  { terminal, environment, connect }: RunOptions,
): CommandContext {
  const globals = line.flags as Globals;
  let connecting: Promise<Connection> | undefined;
  let asking: Promise<Login> | undefined;
  const login = (): Promise<Login> => {
    asking ??= completeLogin(globals, terminal, '');
    return asking;
  };
  const connectOnce = async (): Promise<Connection> => {
    format(); // throws if --write-out is wrong
    if (globals.debug) showSettings(program, globals, terminal);
    return connect({ ...globals, ...(await login()) });
  };
  const format = (): ReturnType<typeof formatOf> => formatOf(globals.writeOut);
  const printer: CommandContext['printer'] = (output) => loadPrinter(output, format(), globals.hex, terminal);
  return {
    program,
    globals,
    terminal,
    environment,
    dashAt: line.dashAt,
    settings: line.settings,
    flagNames: line.flagNames,
    format,
    login,
    connect,
    client: () => {
      connecting ??= connectOnce();
      return connecting;
    },
    printer,
    print: async (output, result) => (await printer(output))(result),
  };
}

function showSettings(program: Command, globals: Globals, terminal: Terminal): void {
  for (const option of program.options) {
    const value = globals[option.attributeName() as keyof Globals];
    terminal.complain(`${variableOf(option.name())}=${shownSetting(option.name(), String(value))}\n`);
  }
}

/** If the cluster is `absent`, that replaces the usual explanation of the error. */
function report(
  error: unknown,
  terminal: Terminal,
  absent: string | undefined,
  firstGlobals: Globals | undefined,
): number {
  if (error instanceof SilentFailure) return error.exitCode;
  const message = error instanceof Error ? error.message : String(error);
  let reason = '';
  if (absent === undefined) reason = explanationOf(error, firstGlobals);
  else if (message !== absent) reason = `: ${absent}`;
  terminal.complain(`Error: ${redacted(message + reason)}\n`);
  // etcdctl logs in while it connects.
  if (isError(error, 'AuthFailed')) return exitCodes.badConnection;
  return error instanceof CommandFailure ? error.exitCode : exitCodes.error;
}
