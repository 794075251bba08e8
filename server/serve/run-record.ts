/** Records a node's starts, its latest warnings, its events and its last exit in its data directory, for `doctor`. */
import { closeSync, constants, existsSync, openSync, writeSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Logger } from '../../actors/shared/ports.js';
import { PATH } from '../../store/identity-format.js';
import { errorText } from '../errors/error-text.js';
import { exitCodeOf } from '../errors/exit-codes.js';
import { realClock } from '../system/clock.js';
import { keepEvents, readKeptEvents } from './kept-events.js';
import { isRunningIn, type LastRun, lastRunFile, NO_RUN, readLastRun, withAges } from './last-run.js';
import { isWarning, RecentLines, textOf } from './recent-lines.js';

/** The file keeps this size and is overwritten in place, so that it can be written on a full disk. */
const FILE_BYTES = 16_384;
const STARTS_MAX = 10;
const SAVE_AFTER_MS = 200;

type Fields = Parameters<Logger['warn']>[1];

class RunRecord {
  #run: Omit<LastRun, 'warnings'>;
  readonly #lines: RecentLines;
  #isSaving = false;
  #hasChanged = false;

  /** Without a `file` the record is kept only in memory. */
  constructor(
    private readonly file: string | null,
    private readonly before: LastRun,
  ) {
    const hasEnded = before.ended_ms >= (before.starts.at(-1) ?? Infinity);
    const kept = file !== null && hasEnded ? readKeptEvents(dirname(file), before.ended_ms) : undefined;
    this.#lines = new RecentLines(kept?.since_ms ?? realClock.wall_ms(), kept?.events);
    this.#run = { ...before, starts: [...before.starts, realClock.wall_ms()].slice(-STARTS_MAX) };
    this.#saveNow();
  }

  readonly warnings = () => withAges(this.#lines.warnings());
  readonly events = () => this.#lines.events();
  readonly eventsSince = () => this.#lines.since_ms;

  /** A logger that also keeps the notable lines, whatever the log level. */
  recording(logger: Logger): Logger {
    const at = (level: 'info' | 'warn' | 'error') => (text: string, fields: Fields) => {
      const isProblem = isWarning(level, fields?.code);
      if (isProblem || fields?.code !== undefined) this.#lines.add(realClock.wall_ms(), level, text, fields);
      if (isProblem) this.#saveSoon();
      // The process has no time left to save this line in the background.
      if (fields?.['drill'] === 'kill') this.#saveNow();
      logger[level](text, fields);
    };
    return { debug: logger.debug, info: at('info'), warn: at('warn'), error: at('error') };
  }

  end(exit_code: number, error: string): void {
    this.#run = { ...this.#run, ended_ms: realClock.wall_ms(), exit_code, error: textOf(error) };
    // A background write in progress may overwrite this write. The flag makes it run again with the new content.
    this.#hasChanged = true;
    this.#saveNow();
    const kept = { ended_ms: this.#run.ended_ms, since_ms: this.eventsSince(), events: this.events() };
    if (this.file !== null) keepEvents(dirname(this.file), kept);
  }

  /** Logs how the last process in this directory ended, if there was one. */
  logPreviousRun(logger: Logger): void {
    const { starts, ended_ms, exit_code, error, warnings } = this.before;
    const started_ms = starts.at(-1);
    if (this.file === null || started_ms === undefined) return;
    const code = 'previous-run';
    const ended_at = new Date(ended_ms).toJSON();
    const isDrill = warnings.some(({ details }) => details.startsWith('drill: kill'));
    if (ended_ms < started_ms) {
      const why = 'it recorded no exit, as after SIGKILL, lack of memory, a power failure or a stuck disk';
      const drill = isDrill ? { drill: 'kill' } : {};
      logger.warn('restarted after the previous run was killed', { code, subcode: 'run-killed', why, ...drill });
    } else if (exit_code === 0) {
      logger.info('restarted after the previous run was told to stop', { code, ended_at });
    } else {
      logger.warn('restarted after the previous run failed', { code, ended_at, exit_code, error });
    }
  }

  #content(): Buffer {
    return encodeRun({ ...this.#run, warnings: this.#lines.warnings() });
  }

  /** Writes in the background, because a stalled disk must not block the event loop. */
  #saveSoon(): void {
    const { file } = this;
    this.#hasChanged = true;
    if (this.#isSaving || file === null) return;
    this.#isSaving = true;
    const save = async (): Promise<void> => {
      this.#hasChanged = false;
      await writeFile(file, this.#content(), { flag: 'r+' }).catch(() => undefined);
      this.#isSaving = false;
      if (this.#hasChanged) this.#saveSoon();
    };
    realClock.setTimeout(() => void save(), SAVE_AFTER_MS);
  }

  #saveNow(): void {
    if (this.file === null) return;
    try {
      const descriptor = openSync(this.file, constants.O_WRONLY | constants.O_CREAT, 0o600);
      writeSync(descriptor, this.#content());
      closeSync(descriptor);
    } catch {
      // The log has all that the file would have.
    }
  }
}

/** The content of the file, padded to its size. The oldest warnings are dropped until the rest fits. */
function encodeRun(run: LastRun): Buffer {
  const text = JSON.stringify(run);
  if (Buffer.byteLength(text) > FILE_BYTES && run.warnings.length > 0) {
    return encodeRun({ ...run, warnings: run.warnings.slice(1) });
  }
  const bytes = Buffer.alloc(FILE_BYTES, ' ');
  bytes.write(text);
  return bytes;
}

/** The record of this process, which runs one node. */
let current: RunRecord | undefined;

/** Begins the record of this process. If another node runs in the directory, the record stays in memory. */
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

/** Records how the process exits, and returns the exit code. */
export function recordEnd(exit_code: number, error = ''): number {
  current?.end(exit_code, error);
  return exit_code;
}

export const recordError = (error: unknown): number => recordEnd(exitCodeOf(error), errorText(error));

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
