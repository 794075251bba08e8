/** The entry point of `quorate-etcd`: `quorate serve` behind etcd's command line. */
import { writeSync } from 'node:fs';
import { basename } from 'node:path';
import { redacted } from '../../common/text/secrets.js';
import { errorText } from '../../server/errors/error-text.js';
import { exitCodeOf, exitCodes, failureText } from '../../server/errors/exit-codes.js';
import { growHeap } from '../../server/memory/heap.js';
import { setCommandLine, shownWords } from '../../server/process/command-line.js';
import { reportCrashes } from '../../server/process/crash-report.js';
import { bufferStandardStreams } from '../../server/log/log-outputs.js';
import { openLogger } from '../../server/log/logger.js';
import { ConfigError, environmentName, type Given, resolveOptions } from '../../server/config/config.js';
import { ALLOW_UNKNOWN, misspelledVariables, variablesError } from '../../server/config/variables.js';
import { nodeSettings, serveOptions } from '../../server/options/node-options.js';
import { recordFailure } from '../../server/serve/run-record.js';
import { allowsUnknown } from '../check-variables.js';
import { isOn, misspelledEtcdVariables, readCommandLine } from './settings.js';
import { translate, type Translation } from './translate.js';
import { helpText, versionText } from './usage.js';

const program = basename(process.argv[1] ?? 'quorate-etcd');
let sources: Translation['sources'] = new Map();

async function run(words: readonly string[]): Promise<number> {
  const commandLine = readCommandLine(words);
  const wantsHelp = isOn(commandLine, 'help') || isOn(commandLine, 'h');
  if (wantsHelp || isOn(commandLine, 'version')) {
    writeSync(1, wantsHelp ? helpText() : versionText());
    return exitCodes.stopped;
  }
  growHeap();
  // Scripts find etcd by the start of its command line or by its process name, and both would be `node`.
  setCommandLine([program, ...shownWords(words)], program);
  bufferStandardStreams();
  checkVariables(process.env);
  const { given, notes, ...rest } = translate(commandLine, process.env);
  sources = rest.sources;
  const values = resolveOptions(serveOptions, given);
  const logger = openLogger(
    nodeSettings(values).name,
    values['log-level'],
    values['log-format'],
    values['log-outputs'],
  );
  reportCrashes(logger);
  for (const [level, text, fields] of notes) logger[level](text, fields);
  const { serve } = await import('../../server/serve/serve.js');
  return serve(given);
}

function checkVariables(environment: Given['environment']): void {
  if (allowsUnknown({ flags: {}, environment })) return;
  const flags = Object.keys(serveOptions);
  const problems = [
    ...misspelledEtcdVariables(environment),
    ...misspelledVariables(environment, flags, flags.map(environmentName)),
  ];
  const error = variablesError(problems, `set ${environmentName(ALLOW_UNKNOWN)}=true`);
  if (error !== undefined) throw new ConfigError(error);
}

/** An error begins with a flag of `quorate serve`, which the user may have written in another way. */
const inUsersWords = (text: string): string =>
  redacted(text)
    .replace(/^--([\w-]+)(?=[: ])/gm, (flag, name: string) =>
      name === 'peer-key-file' ? 'QUORATE_PEER_KEY_FILE' : (sources.get(name) ?? flag),
    )
    .replaceAll('--peer-cert-key-file', '--peer-key-file');

try {
  process.exitCode = await run(process.argv.slice(2));
} catch (error) {
  process.stderr.write(`${program}: ${inUsersWords(failureText(error))}\n`);
  process.exitCode = exitCodeOf(error);
  const text = inUsersWords(errorText(error));
  await recordFailure({ words: process.argv, variable: process.env['ETCD_DATA_DIR'] }, exitCodeOf(error), text);
}
// Leftover timers and sockets must not keep the process alive.
process.exit();
