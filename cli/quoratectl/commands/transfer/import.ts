/**
 * An import in three steps: it reads the whole source, compares it with the cluster and checks the writes, and only
 * then writes. The source is read once, so it may be a pipe, and a file that changes meanwhile does no harm.
 */
import { hash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { findShortage, type Write } from '../../../../client/history/undo-capacity.js';
import { errors, QuorateError } from '../../../../common/api/errors.js';
import { compareBytes, EMPTY } from '../../../../common/base/bytes.js';
import { counted, grouped, plural } from '../../../../common/text/amounts.js';
import { shownBytes } from '../../../../common/text/escaping.js';
import { loginOf } from '../../../../server/config/client-settings.js';
import { realClock } from '../../../../server/system/clock.js';
import type { CommandContext } from '../../command-context.js';
import { CommandFailure, exitCodes } from '../../command-error.js';
import type { Output } from '../../output/printer.js';
import { progressLines } from '../../output/progress.js';
import { type Change, Destination } from './destination.js';
import type { Source } from './entries.js';
import { fileSource } from './file-source.js';
import { jetStreamSource } from './jetstream-source.js';
import { type Pair, Spool } from './spool.js';

export interface ImportFlags {
  readonly fromJetstream: string;
  readonly noDestPrefix: boolean;
  readonly dryRun: boolean;
  readonly overwrite: boolean;
  readonly includeLeased: boolean;
}

/** Each key of the source is counted once. */
interface Counts {
  created: number;
  replaced: number;
  unchanged: number;
  /** Not replaced, because --overwrite is not given. */
  different: number;
  changed_meanwhile: number;
  /** Skipped, because the key has a lease. */
  leased: number;
}

/** Except in a dry run, at most this many skipped keys are listed for each reason. */
const SKIPPED_SHOWN_MAX = 10;
/** Formatting a report for every key would be slow. */
const REPORT_KEYS = 64;

export async function importKeys(context: CommandContext, path: string | undefined, flags: ImportFlags): Promise<void> {
  const source =
    path === undefined
      ? jetStreamSource(flags.fromJetstream, flags.noDestPrefix ? '' : `${flags.fromJetstream}/`, () =>
          context.client(),
        )
      : fileSource(path === '-' ? 'standard input' : path, chunksOf(context, path));
  const job = new Import(context, flags);
  try {
    await job.run(source);
  } finally {
    job.close();
  }
}

async function* chunksOf({ terminal }: CommandContext, path: string): AsyncGenerator<Uint8Array> {
  try {
    yield* path === '-' ? terminal.readChunks() : createReadStream(path);
  } catch (error) {
    throw new CommandFailure(exitCodes.error, `cannot read ${path}: ${(error as Error).message}`);
  }
}

class Import {
  readonly #pairs = new Spool<Pair>();
  readonly #changes = new Spool<Change>();
  readonly #counts: Counts = { created: 0, replaced: 0, unchanged: 0, different: 0, changed_meanwhile: 0, leased: 0 };
  readonly #report: (progress: string) => void;

  constructor(
    private readonly context: CommandContext,
    private readonly flags: ImportFlags,
  ) {
    this.#report = progressLines(context.terminal.complain);
  }

  async run(source: Source): Promise<void> {
    const { context, flags } = this;
    const doubts = await this.#read(source);
    const destination = new Destination(await context.client(), this.#report, flags.overwrite);
    try {
      await this.#compare(destination);
      await this.#check(destination);
    } catch (error) {
      throw withOutcome(asNotApplied(error), 'nothing was written');
    }
    if (!flags.dryRun) await this.#write(destination);
    await context.print(countsOutput, { dry_run: flags.dryRun, ...this.#counts });
    if (doubts.length > 0) throw new CommandFailure(exitCodes.error, doubts.join('; '));
    if (!flags.dryRun) refuseSkipped(this.#counts);
  }

  close(): void {
    this.#pairs.close();
    this.#changes.close();
  }

  /** Resolves with the source's doubts. */
  async #read(source: Source): Promise<readonly string[]> {
    const { warnings = [], doubts = [] } = await source(({ key, value, isLeased, ttl_ms }) => {
      const expires_ms = ttl_ms === undefined ? undefined : realClock.now_ms() + ttl_ms;
      if (isLeased && !this.flags.includeLeased) this.#counts.leased += 1;
      else this.#pairs.add({ key, value, expires_ms });
      if (this.#pairs.length % REPORT_KEYS === 0) this.#report(`read ${counted(this.#pairs.length, 'key')}`);
    });
    const duplicate = findDuplicate(this.#pairs, (done) => {
      if (done % REPORT_KEYS === 0) this.#report(`checked ${counted(done, 'key')} for duplicates`);
    });
    if (duplicate !== undefined) {
      const problem = `cannot import: the key "${shownBytes(duplicate)}" appears more than once`;
      throw new CommandFailure(exitCodes.invalidInput, `${problem}; keep only one of its entries`);
    }
    for (const warning of warnings) this.context.terminal.complain(`Warning: ${warning}\n`);
    return doubts;
  }

  async #compare(destination: Destination): Promise<void> {
    const counts = this.#counts;
    for await (const changes of destination.differences(this.#pairs)) {
      for (const change of changes) this.#plan(change);
      await this.context.terminal.drain();
    }
    counts.unchanged = this.#pairs.length - this.#changes.length - counts.different;
  }

  #plan(change: Change): void {
    const isNew = change.seen === 0;
    if (!isNew && !this.flags.overwrite) return this.#skip('different', change);
    this.#changes.add(change);
    this.#counts[isNew ? 'created' : 'replaced'] += 1;
    if (this.flags.dryRun) this.#list(isNew ? 'create' : 'replace', change);
  }

  /** Throws if missing space, an oversized value or a missing permission would stop the writes halfway. */
  async #check(destination: Destination): Promise<void> {
    const { globals } = this.context;
    const shortage = await findShortage(await this.context.client(), () => writesOf(this.#changes), {});
    if (shortage !== undefined) {
      throw new CommandFailure(exitCodes.error, `${errors.NoSpace.message}; the import ${shortage}`);
    }
    await destination.checkSize(this.#changes);
    const isLoggedIn = Boolean(loginOf(globals).name || globals.asNatsUser || globals.authJwtToken);
    if (isLoggedIn) await destination.checkPermissions(this.#changes);
  }

  async #write(destination: Destination): Promise<void> {
    try {
      for await (const skipped of destination.write(this.#changes)) {
        for (const change of skipped) {
          this.#counts[change.seen === 0 ? 'created' : 'replaced'] -= 1;
          this.#skip('changed_meanwhile', change);
        }
      }
    } catch (error) {
      const written = `${grouped(destination.written)} of ${counted(this.#changes.length, 'key')}`;
      throw withOutcome(error, `the import stopped after ${written}: run it again to continue`);
    }
  }

  #skip(reason: 'different' | 'changed_meanwhile', change: Change): void {
    this.#counts[reason] += 1;
    if (!this.flags.dryRun && this.#counts[reason] > SKIPPED_SHOWN_MAX) return;
    this.#list(reason === 'different' ? 'skip (different value)' : 'skip (changed meanwhile)', change);
  }

  #list(action: string, { key }: Change): void {
    if (this.context.format() === 'simple') this.context.terminal.out(`${action} "${shownBytes(key, Infinity)}"\n`);
  }
}

function* writesOf(changes: Iterable<Change>): Generator<Write> {
  for (const { key, value, seen } of changes) yield { key, value, action: seen === 0 ? 'put_back' : 'change' };
}

/** Drops `maybe_applied`: the client sets it for any write without a response, but trial writes change no key. */
const asNotApplied = (error: unknown): unknown =>
  error instanceof QuorateError ? new QuorateError(error.code, error.message) : error;

function withOutcome(error: unknown, outcome: string): CommandFailure {
  const exitCode = error instanceof CommandFailure ? error.exitCode : exitCodes.error;
  return new CommandFailure(exitCode, `${(error as Error).message}; ${outcome}`, { cause: error });
}

function refuseSkipped({ different, changed_meanwhile }: Counts): void {
  const skipped = different + changed_meanwhile;
  if (skipped === 0) return;
  const problem = `${counted(skipped, 'key')} ${plural(skipped, 'was', 'were')} not imported`;
  throw new CommandFailure(
    exitCodes.error,
    `${problem}; --dry-run lists different values, and --overwrite replaces them`,
  );
}

const countsOutput: Output<Counts & { readonly dry_run: boolean }> = {
  json: (counts) => ({ ...counts }),
  simple: ({ dry_run, created, replaced, unchanged, different, changed_meanwhile, leased }) => {
    const written = dry_run
      ? `Would create ${counted(created, 'key')} and replace ${grouped(replaced)}`
      : `Created ${counted(created, 'key')} and replaced ${grouped(replaced)}`;
    const lines = [`${written}; ${grouped(unchanged)} already had the same value.`];
    const skip = (count: number, reason: string): void => {
      if (count > 0) lines.push(`${dry_run ? 'Would skip' : 'Skipped'} ${counted(count, 'key')} ${reason}.`);
    };
    skip(different, 'with a different value in the cluster');
    skip(changed_meanwhile, 'that changed during the import');
    skip(leased, 'with a lease; --include-leased imports such keys');
    return lines;
  },
};

/**
 * Finds a duplicate key without holding the keys in memory. For an unsorted list, it needs 8 bytes per key, and calls
 * `onProgress` with the number of keys so far.
 */
function findDuplicate(pairs: Spool<Pair>, onProgress: (done: number) => void): Uint8Array | undefined {
  if (isAscending(pairs)) return undefined;
  const hashes = new BigUint64Array(pairs.length);
  let filled = 0;
  for (const { key } of pairs) {
    hashes[filled] = hashOf(key);
    filled += 1;
    onProgress(filled);
  }
  hashes.sort();
  for (let at = 1; at < hashes.length; at++) {
    const duplicate = hashes[at] === hashes[at - 1] ? duplicateWithHash(pairs, hashes[at] as bigint) : undefined;
    if (duplicate !== undefined) return duplicate;
  }
  return undefined;
}

const hashOf = (key: Uint8Array): bigint => hash('sha256', key, 'buffer').readBigUInt64BE();

function isAscending(pairs: Iterable<Pair>): boolean {
  let previous: Uint8Array = EMPTY;
  for (const { key } of pairs) {
    if (compareBytes(previous, key) >= 0) return false;
    previous = key;
  }
  return true;
}

/** Undefined if different keys share the hash. */
function duplicateWithHash(pairs: Iterable<Pair>, wanted: bigint): Uint8Array | undefined {
  const found: Uint8Array[] = [];
  for (const { key } of pairs) {
    if (hashOf(key) !== wanted) continue;
    if (found.some((other) => compareBytes(other, key) === 0)) return key;
    found.push(key);
  }
  return undefined;
}
