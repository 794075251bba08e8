/**
 * `quoratectl __complete SHELL …`, which completion scripts run at each Tab. The first line of the answer is `files` or
 * `words`, and each offer is a line. There is never an error: a shell would write it into the line that is being typed.
 */
import type { Command } from 'commander';
import type { Client } from '../../../client/types.js';
import { within } from '../../../server/process/clock.js';
import { readDurationMs } from '../../../server/config/spellings.js';
import type { Globals } from '../globals.js';
import type { Environment } from '../../../server/config/client-settings.js';
import { candidatesAt } from './candidates.js';
import type { Candidates } from './candidates.js';
import { flagValues } from '../command-line/arguments.js';
import { settingsBeside } from '../settings/settings.js';
import { readTypedLine, writeShellWord } from './shell-words.js';
import { positionAfter } from './cursor-position.js';

/** Long enough for a nearby cluster, short enough for a person at the prompt. */
const TIMEOUT_MS = 1_000;

/** The variable allows more time for a distant cluster. */
const timeoutOf = ({ QUORATECTL_COMPLETION_TIMEOUT = '' }: Environment): number =>
  readDurationMs(QUORATECTL_COMPLETION_TIMEOUT) || TIMEOUT_MS;

export interface CompletionContext {
  readonly program: Command;
  readonly environment: Environment;
  readonly connect: (globals: Globals) => Promise<Client>;
}

/**
 * For bash the words are COMP_WORDBREAKS and the line up to the cursor; for the others the program's name and all words
 * up to the cursor, the last one as far as it is typed. fish leaves the quotes in that one.
 */
export async function complete([shell, ...words]: readonly string[], context: CompletionContext): Promise<string> {
  if (shell !== 'bash') {
    const last = words.at(-1) ?? '';
    const typed = shell === 'fish' ? readTypedLine(last, '', true).current : last;
    const candidates = await candidatesFor(words.slice(1, -1), typed, context);
    return answer(candidates, ({ text, description }) => `${text}\t${description}`);
  }
  const [breaks = '', line = ''] = words;
  const typed = readTypedLine(line, breaks);
  if (typed.isRedirected) return answer('files', String);
  const candidates = await candidatesFor(typed.words.slice(1), typed.current, context);
  return answer(candidates, ({ text }) => writeShellWord(text.slice(typed.kept), typed.quote));
}

const answer = (candidates: Candidates, write: (candidate: Exclude<Candidates, 'files'>[number]) => string): string =>
  candidates === 'files' ? 'files\n' : ['words', ...candidates.map(write), ''].join('\n');

async function candidatesFor(words: readonly string[], typed: string, context: CompletionContext): Promise<Candidates> {
  const { program, environment } = context;
  const position = positionAfter(program, words);
  const timeout_ms = timeoutOf(environment);
  let connecting: Promise<Client> | undefined;
  const client = async (): Promise<Client> => {
    const settings = settingsBeside(program, environment, position.command, position.flags);
    connecting ??= context.connect({
      ...(flagValues(program, new Map([...settings, ...position.flags])) as Globals),
      dialTimeout: timeout_ms,
      commandTimeout: timeout_ms,
    });
    return connecting;
  };
  try {
    return (await within(timeout_ms, candidatesAt(position, typed, { environment, client }))) ?? [];
  } catch {
    return [];
  } finally {
    void connecting?.then((connection) => connection.close()).catch(() => undefined);
  }
}
