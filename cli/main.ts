/** The entry point of `quorate`: its commands and their exit codes. */
import { Command, CommanderError, type Option } from 'commander';
import type { Given, Options } from '../server/config/config.js';
import { errorText } from '../server/process/error-text.js';
import { exitCodeOf, exitCodes, failureText } from '../server/process/exit-codes.js';
import { version } from '../server/process/version.js';

interface Program {
  readonly options: Options;
  readonly argument?: readonly [name: string, help: string];
  /** Runs the command, and returns the exit code. */
  readonly run: (given: Given, words: readonly string[]) => Promise<number>;
}

/** Each command is loaded on demand: loading all of them would slow every start. */
const commands: readonly (readonly [name: string, description: string, load: () => Promise<Program>])[] = [
  [
    'up',
    'start a NATS server and the nodes of a cluster, in the foreground',
    async () => {
      const { up, upOptions } = await import('./up/up.js');
      return { options: upOptions, run: up };
    },
  ],
  [
    'serve',
    'run one node',
    async () => {
      const { serveOptions } = await import('../server/options/node-options.js');
      const { serve } = await import('../server/serve/serve.js');
      return { options: serveOptions, run: (given) => serve(given) };
    },
  ],
  [
    'pod',
    'run one node as a pod of the Helm chart',
    async () => {
      const { podOptions } = await import('./pod/options.js');
      const { runPod } = await import('./pod/pod.js');
      return { options: podOptions, run: runPod };
    },
  ],
  [
    'restore',
    "make a node's data directory from a backup, Quorate's or etcd's",
    async () => {
      const { restoreOptions } = await import('./restore/options.js');
      const { restore } = await import('./restore/restore.js');
      return {
        options: restoreOptions,
        argument: ['<path...>', 'the file of `snapshot save`, or directories of --backup-dir'],
        run: restore,
      };
    },
  ],
  [
    'inspect',
    'watch a running cluster in a web page',
    async () => {
      const { inspect, inspectOptions } = await import('../inspector/inspect.js');
      return { options: inspectOptions, run: inspect };
    },
  ],
  [
    'gateway',
    'serve the etcd API in a process of its own',
    async () => {
      const { gateway, gatewayOptions } = await import('../server/gateway/gateway.js');
      return { options: gatewayOptions, run: gateway };
    },
  ],
  [
    'replica',
    'keep a copy of some prefixes, and serve it also while the cluster cannot be reached',
    async () => {
      const { replicaOptions } = await import('../server/replica/options.js');
      const { runReplica } = await import('../server/replica/command.js');
      return { options: replicaOptions, run: runReplica };
    },
  ],
  [
    'test-server',
    'serve the etcd API on a cluster in memory, whose time and faults a test controls',
    async () => {
      const { testServerOptions } = await import('../test-kit/test-server/options.js');
      const { testServer } = await import('../test-kit/test-server/test-server.js');
      return { options: testServerOptions, run: testServer };
    },
  ],
];

async function runProgram(given: readonly string[]): Promise<void> {
  let words = given;
  const quorate = new Command('quorate')
    .description('A strongly consistent, replicated key-value store on NATS and RocksDB.')
    .version(version, '-V, --version')
    .exitOverride();
  const isHelp = !commands.some(([name]) => words.includes(name));
  for (const [name, description, load] of commands) {
    const command = quorate.command(name).description(description).allowExcessArguments(false);
    if (!isHelp && !words.includes(name)) continue;
    const program = await load();
    takeOptions(command, program);
    if (words[0] === name && program.argument !== undefined) words = withExplicitSwitches(words, program.options);
  }
  quorate
    .command('version')
    .description('print the version')
    .action(() => void process.stdout.write(`quorate version: ${version}\nNode.js: ${process.versions.node}\n`));
  await quorate.parseAsync(words, { from: 'user' });
}

/** Keeps a flag that needs no value from taking the command's argument for one. */
const withExplicitSwitches = (words: readonly string[], options: Options): readonly string[] =>
  words.map((word, at) => {
    const kind = word.startsWith('--') ? options[word.slice(2)]?.kind : undefined;
    return kind?.alone === undefined || kind.read(words[at + 1] ?? '-') !== undefined ? word : `${word}=${kind.alone}`;
  });

/** Commander only collects texts; options/config.ts knows what they mean. */
function takeOptions(command: Command, { options, argument, run }: Program): void {
  if (argument !== undefined) command.argument(...argument).showHelpAfterError('(--help lists the flags)');
  for (const [flag, { help, kind, preset }] of Object.entries(options)) {
    const shown = preset === undefined ? '' : ` (default: ${JSON.stringify(preset)})`;
    const value = kind.alone === undefined ? '<value>' : '[value]';
    const option = command.createOption(`--${flag} ${value}`, `${help}: ${kind.takes}${shown}`);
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
    process.exitCode = await run({ flags, environment: process.env }, command.args);
  });
}

async function main(): Promise<void> {
  try {
    await runProgram(process.argv.slice(2));
  } catch (error) {
    const code = report(error);
    process.exitCode = code;
    if (process.argv[2] === 'serve' && code !== exitCodes.stopped) {
      const { recordFailure } = await import('../server/serve/run-record.js');
      await recordFailure({ words: process.argv, variable: process.env['QUORATE_DATA_DIR'] }, code, errorText(error));
    }
  }
  // Leftover timers and sockets must not keep the process alive.
  process.exit();
}

function report(error: unknown): number {
  if (error instanceof CommanderError) return error.exitCode === 0 ? exitCodes.stopped : exitCodes.badConfiguration;
  process.stderr.write(`quorate ${process.argv[2] ?? ''}: ${failureText(error)}\n`);
  return exitCodeOf(error);
}

await main();
