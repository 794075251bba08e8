/** The entry point of quoratectl. */
import { hideSecretArguments } from '../../server/process/command-line.js';
import { exit } from '../../server/process/command-signals.js';
import { exitCodes } from './command-error.js';
import { runCommandLine } from './run.js';
import { processTerminal } from './terminal/terminal.js';

hideSecretArguments();

/* A command that is left with nothing to wait for, and so never finishes, must not report success. */
process.exitCode = exitCodes.error;
process.once('beforeExit', () => {
  process.stderr.write('Error: internal error: the command stopped before it had finished\n');
});

const terminal = processTerminal();
// A top-level await would make the bundler split the program into more files, which start more slowly.
void runCommandLine(process.argv.slice(2), {
  terminal,
  environment: process.env,
  connect: async (globals) => (await import('./cluster/connect.js')).connectCluster(globals),
}).then(exit);
