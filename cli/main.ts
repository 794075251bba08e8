/** The entry point of `quorate`: its command line, help and exit codes. */
import { Command, CommanderError, type Option } from 'commander';
import { flagIn, redacted } from '../common/text/secrets.js';
import type { Options } from '../server/config/config.js';
import { flagSections } from '../server/config/flag-help.js';
import { examplesOf, helpPage, section } from '../server/config/help-page.js';
import { hideSecretArguments } from '../server/process/command-line.js';
import { ALLOW_UNKNOWN, withoutServices } from '../server/config/variables.js';
import { exit, handleSignals, onOutputFailure } from '../server/process/command-signals.js';
import { shareStandardStreams } from '../server/log/command-streams.js';
import { errorText } from '../server/errors/error-text.js';
import { exitCodeOf, exitCodes, failureText } from '../server/errors/exit-codes.js';
import { growHeap } from '../server/memory/heap.js';
import { bufferStandardStreams } from '../server/log/log-outputs.js';
import { version } from '../server/system/version.js';
import { checkVariables, variableOptions } from './check-variables.js';
import { commands, otherNames, type Program, type Subcommand } from './commands.js';

/** These commands drop output rather than wait for its reader. */
const SERVERS = ['serve', 'pod', 'replica', 'gateway', 'inspect', 'test-server', 'up'];
/** These commands handle signals themselves. */
const DAEMONS = ['serve', 'pod', 'replica', 'gateway'];

async function runProgram(given: readonly string[]): Promise<void> {
  let words = given;
  const quorate = new Command('quorate').version(version).configureHelp({ formatHelp: overview }).exitOverride();
  quorate.configureOutput({ outputError: (text, write) => write(withoutValues(text)) });
  for (const [name, subcommand] of Object.entries(commands)) {
    const command = quorate.command(name).showHelpAfterError(`(quorate ${name} --help lists the flags)`);
    if (!words.includes(name)) continue;
    const program = await subcommand.load();
    const options = { ...program.options, ...variableOptions };
    command.configureHelp({ formatHelp: () => helpOf(name, subcommand, options) });
    takeOptions(command, program);
    if (subcommand.argument === undefined) continue;
    command.argument(subcommand.argument);
    if (words[0] === name) words = withExplicitSwitches(words, options);
  }
  quorate
    .command('version')
    .action(() => void process.stdout.write(`quorate version: ${version}\nNode.js: ${process.versions.node}\n`));
  const meant = otherNames.get(words[0] ?? '');
  if (meant !== undefined) quorate.error(`error: unknown command '${words[0]}'\n(Did you mean ${meant}?)`);
  await quorate.parseAsync(words, { from: 'user' });
}

/** [safety] A stray word may be the rest of a password that lacks its quotes, and a misspelled flag may have one. */
const withoutValues = (error: string): string =>
  redacted(error)
    .replace(/^(error: too many arguments.*? but got \d+): .*/s, '$1.\n')
    .replace(/(?<=^error: unknown option ').*(?=')/s, flagIn);

const overview = (): string =>
  helpPage(
    'Quorate is a strongly consistent, replicated key-value store on NATS and RocksDB.',
    'Usage: quorate <command> [flags]',
    examplesOf('quorate', [
      ['Start a local cluster of three nodes, then read and write keys with quoratectl', 'up'],
      ['Show the examples and flags of a command', 'serve --help'],
    ]),
    section('Commands', [
      ...Object.entries(commands).map(([name, { description }]) => [name, description] as const),
      ['version', 'Print the version (also: -V, --version)'],
    ]),
  );

const helpOf = (name: string, { description, argument, examples, essential }: Subcommand, options: Options): string =>
  helpPage(
    `${description}.`,
    `Usage: quorate ${name} ${argument === undefined ? '' : `${argument} `}[flags]`,
    examplesOf(`quorate ${name}`, examples),
    ...flagSections(options, essential),
    'Every flag is also an environment variable: --some-flag is QUORATE_SOME_FLAG.\n' +
      'To turn a switch off, write --some-flag=false. Value syntax: docs/reference/flags.md',
  );

/** Rewrites a boolean flag as `--flag=value`, so that the command's argument is not mistaken for its value. */
const withExplicitSwitches = (words: readonly string[], options: Options): readonly string[] =>
  words.map((word, at) => {
    const kind = word.startsWith('--') ? options[word.slice(2)]?.kind : undefined;
    return kind?.alone === undefined || kind.read(words[at + 1] ?? '-') !== undefined ? word : `${word}=${kind.alone}`;
  });

/** Commander only collects texts; server/config/config.ts knows what they mean. */
function takeOptions(command: Command, program: Program): void {
  const options: Options = { ...program.options, ...variableOptions };
  for (const [flag, { kind }] of Object.entries(options)) {
    const option = command.createOption(`--${flag} ${kind.alone === undefined ? '<value>' : '[value]'}`);
    if (kind.repeats)
      option.argParser((text, earlier?: string) => (earlier === undefined ? text : `${earlier},${text}`));
    command.addOption(option);
  }
  command.action(async () => {
    const textOf = (option: Option): string | undefined => {
      const given = command.getOptionValue(option.attributeName()) as string | true | undefined;
      return given === true ? options[option.name()]?.kind.alone : given;
    };
    const flags = Object.fromEntries(command.options.map((option) => [option.name(), textOf(option)]));
    const environment = withoutServices(process.env);
    checkVariables(program.options, { flags, environment }, DAEMONS.includes(command.name()));
    const { [ALLOW_UNKNOWN]: _, ...own } = flags;
    process.exitCode = await program.run({ flags: own, environment }, command.args);
  });
}

async function main(): Promise<void> {
  const name = process.argv[2] ?? '';
  if (['serve', 'pod', 'replica'].includes(name)) growHeap();
  hideSecretArguments();
  if (!DAEMONS.includes(name)) handleSignals();
  if (SERVERS.includes(name)) bufferStandardStreams();
  else shareStandardStreams();
  onOutputFailure((error) => {
    if (error.code === 'EPIPE') return undefined;
    process.stderr.write(`quorate ${name}: cannot write the output: ${error.message}\n`);
    // The exit codes of `init` and `restore` tell whether their files were written.
    return name in commands ? undefined : exitCodes.failed;
  });
  try {
    await runProgram(process.argv.slice(2));
  } catch (error) {
    const code = report(error);
    process.exitCode = code;
    if (name === 'serve' && code !== exitCodes.stopped) {
      const { recordFailure } = await import('../server/serve/run-record.js');
      await recordFailure(
        { words: process.argv, variable: process.env['QUORATE_DATA_DIR'] },
        code,
        redacted(errorText(error)),
      );
    }
  }
  // Leftover timers and sockets must not keep the process alive.
  if (DAEMONS.includes(name)) process.exit();
  await exit(Number(process.exitCode ?? exitCodes.stopped));
}

function report(error: unknown): number {
  if (error instanceof CommanderError) return error.exitCode === 0 ? exitCodes.stopped : exitCodes.badConfiguration;
  process.stderr.write(`quorate ${process.argv[2] ?? ''}: ${redacted(failureText(error))}\n`);
  return exitCodeOf(error);
}

await main();
