/** Keeps a node's starts, its latest warnings and its end in its data directory, for `doctor`. */
import { closeSync, constants, existsSync, openSync, writeSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Logger } from '../../actors/shared/ports.js';
import { PATH } from '../../store/identity-format.js';
import { realClock } from '../process/clock.js';
import { isRunningIn, type LastRun, lastRunFile, NO_RUN, readLastRun, withAges } from './last-run.js';
import { plain } from '../process/logger.js';

/** The file keeps this size and is overwritten in place, so that it can be written on a full disk. */
const FILE_BYTES = 16_384;
const STARTS_MAX = 10;
const WARNINGS_MAX = 12;
/** The most warnings that are kept with one text and different details, so that it cannot crowd out the others. */
const VARIANTS_MAX = 3;
const TEXT_MAX = 600;
const SAVE_AFTER_MS = 200;

type Fields = Parameters<Logger['warn']>[1];

const textOf = (value: unknown): string =>
  (typeof value === 'string' ? value : (JSON.stringify(value) ?? '')).slice(0, TEXT_MAX);

/** Ports and counts differ each time that a warning is repeated. */
const withoutNumbers = (details: string): string => details.replace(/\d+|, times: \d+/g, '');

class RunRecord {
  #run: LastRun;
  #isSaving = false;

  /** Without a `file` the record is kept only in memory. */
  constructor(
    private readonly file: string | null,
    before: LastRun,
  ) {
    this.#run = { ...before, starts: [...before.starts, realClock.wall_ms()].slice(-STARTS_MAX), warnings: [] };
    this.#saveNow();
  }

  readonly warnings = () => withAges(this.#run.warnings);

  /** A logger that also keeps the latest lines that tell of trouble. */
  recording(logger: Logger): Logger {
    const at = (level: 'info' | 'warn' | 'error') => (text: string, fields: Fields) => {
      const isTrouble = level !== 'info' || fields?.code === 'waiting-for-members';
      if (isTrouble) this.#note(textOf(text), fields);
      logger[level](text, fields);
    };
    return { debug: logger.debug, info: at('info'), warn: at('warn'), error: at('error') };
  }

  end(exit_code: number, error: string): void {
    this.#run = { ...this.#run, ended_ms: realClock.wall_ms(), exit_code, error: textOf(error) };
    this.#saveNow();
  }

  #note(text: string, fields: Fields): void {
    // `doctor` takes a line without a code for one of an older version, and goes by its text.
    const { code = 'other', do: advice, ...rest } = plain(fields);
    const pairs = Object.entries(rest).map(([name, value]) => `${name}: ${textOf(value)}`);
    const details = textOf(pairs.join(', '));
    const texts = { code: textOf(code), member: textOf(rest['member']), text, details, advice: textOf(advice) };
    const warning = { at_ms: realClock.wall_ms(), ...texts };
    // A warning that is repeated replaces its earlier entry.
    const gist = withoutNumbers(details);
    const variants = this.#run.warnings.filter((each) => each.text === text && withoutNumbers(each.details) !== gist);
    const latestVariants = variants.slice(-(VARIANTS_MAX - 1));
    const kept = this.#run.warnings.filter((each) => each.text !== text || latestVariants.includes(each));
    this.#run = { ...this.#run, warnings: [...kept, warning].slice(-WARNINGS_MAX) };
    this.#saveSoon();
  }

  /** Writes in the background, because a disk that stands still must not hold up the event loop. */
  #saveSoon(): void {
    const { file } = this;
    if (this.#isSaving || file === null) return;
    this.#isSaving = true;
    const save = async (): Promise<void> => {
      const saved = this.#run;
      await writeFile(file, bytesOf(saved), { flag: 'r+' }).catch(() => undefined);
      this.#isSaving = false;
      if (saved !== this.#run) this.#saveSoon();
    };
    realClock.setTimeout(() => void save(), SAVE_AFTER_MS);
  }

  #saveNow(): void {
    if (this.file === null) return;
    try {
      const descriptor = openSync(this.file, constants.O_WRONLY | constants.O_CREAT, 0o600);
      writeSync(descriptor, bytesOf(this.#run));
      closeSync(descriptor);
    } catch {
      // The log has all that the file would have.
    }
  }
}

/** The content of the file, padded to its size. The oldest warnings are dropped until the rest fits. */
function bytesOf(run: LastRun): Buffer {
  const text = JSON.stringify(run);
  if (Buffer.byteLength(text) > FILE_BYTES && run.warnings.length > 0) {
    return bytesOf({ ...run, warnings: run.warnings.slice(1) });
  }
  const bytes = Buffer.alloc(FILE_BYTES, ' ');
  bytes.write(text);
  return bytes;
}

/** The record of this process, which runs one node. */
let current: RunRecord | undefined;

/** Begins the record of this process. If another node runs in the directory, the file is left to that one. */
export async function recordStart(directory: string, node: Partial<LastRun> = {}): Promise<RunRecord> {
  const file = (await isRunningIn(directory)) ? null : lastRunFile(directory);
  const before = readLastRun(directory) ?? NO_RUN;
  current = new RunRecord(file, { ...before, ...node });
  return current;
}

/** Where `doctor` finds the node's credentials. */
export function configFileOf(file = ''): Pick<LastRun, 'config_file' | 'working_directory'> {
  try {
    return { config_file: file, working_directory: process.cwd() };
  } catch {
    return { config_file: file, working_directory: '/' }; // it has been deleted
  }
}

/** Records how the process ends, and returns the exit code. */
export function recordEnd(exit_code: number, error = ''): number {
  current?.end(exit_code, error);
  return exit_code;
}

/**
 * Records an error that may have come before the settings were understood. The data directory is then taken from the
 * `words` of the command line or from the environment's `variable`, and is written to only if a node has used it.
 */
export async function recordFailure(
  { words, variable }: { readonly words: readonly string[]; readonly variable: string | undefined },
  exit_code: number,
  error: string,
): Promise<void> {
  const directory = dataDirectoryIn(words) ?? variable;
  const isUsed = directory && [lastRunFile(directory), join(directory, PATH)].some((file) => existsSync(file));
  if (current === undefined && isUsed) await recordStart(directory);
  // The value of a mistyped flag may be a secret.
  recordEnd(exit_code, error.replace(/(unknown option '[^=']*)=.*'/s, "$1'"));
}

/** The value of the last `--data-dir=PATH` or `--data-dir PATH`. */
function dataDirectoryIn(words: readonly string[]): string | undefined {
  const at = words.findLastIndex((word) => /^--?data-dir(=|$)/.test(word));
  const flag = words[at];
  if (flag === undefined) return undefined;
  return flag.includes('=') ? flag.slice(flag.indexOf('=') + 1) : (words[at + 1] ?? '');
}
