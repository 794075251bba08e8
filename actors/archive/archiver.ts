/** Archives this member's changes once a second. [safety] No write waits for it, and none of its errors leaves it. */
import type { Clock } from '../../common/base/clock.js';
import type { Entry } from '../../common/raft-types.js';
import type { ArchiveWindow } from '../../machines/backup/retention.js';
import { Archive } from '../../store/archive/archive.js';
import type { ArchiveSurvey, Stamp } from '../../store/archive/types.js';
import { Appender, type ArchiveSetup } from './appender.js';
import { Backlog } from './backlog.js';
import { Upkeep } from './upkeep.js';
import type { ArchiveMoment } from '../../store/archive/moment.js';

const WRITE_EVERY_MS = 1_000;
const UPKEEP_EVERY_MS = 10_000;
const STUCK_MS = 5_000;
const STAMPS_WAIT_MS = 200;
const REVISION_WAIT_MS = 3_000;
const STAMP_READS_MAX = 16;
const CLOSE_WAIT_MS = 2_000;

export interface ArchiveState {
  readonly keep_ms: number;
  /** Why the archive is not written or not kept up; empty if all is well. */
  readonly error: string;
  /** The last revision that this member has archived. */
  readonly revision: number;
  /** For how long changes have been overdue. */
  readonly lag_ms: number;
  /** Of this member's files. */
  readonly bytes: number;
  /** Of this member's directory, with the files of all members that share it. Null until it has been read. */
  readonly survey: ArchiveSurvey | null;
}

export interface ArchiverInput extends ArchiveSetup {
  readonly isCorrupt: () => boolean;
  readonly isLate: (entry: Entry) => boolean;
  readonly requestFlush: () => void;
}

type Job = 'write' | 'upkeep';

export class Archiver {
  readonly #backlog: Backlog;
  readonly #appender: Appender;
  readonly #reader: Archive;
  readonly #upkeep: Upkeep;
  readonly #start_revision: number;
  readonly #running = new Map<Job, Promise<void>>();
  readonly #errors = { write: '', upkeep: '' };
  /** The last revision that is written or given up; 0 until the directory has been read. */
  #archived = 0;
  #applied = 0;
  /** A restore takes its users from a backup, so one is due when auth has been enabled. Null once it is written. */
  #auth_enabled_ms: number | null = null;
  #behind_since_ms: number | null = null;
  #upkeep_due_ms = -Infinity;
  #stamp_reads = 0;
  #wasFailing = false;
  #timer: unknown;

  constructor(private readonly input: ArchiverInput) {
    const { kv } = input.ports;
    this.#backlog = new Backlog(input.ports);
    this.#appender = new Appender(input);
    this.#reader = new Archive(input.disk, [input.directory]);
    this.#upkeep = new Upkeep(input, this.#reader);
    this.#start_revision = kv.status.revision;
    kv.observer = (applied) => {
      this.#applied = applied.revision;
      if (applied.command.operation.type === 'auth.enable') this.#auth_enabled_ms = input.ports.clock.now_ms();
      this.#backlog.add(applied, input.isLate(applied.entry));
    };
    this.#round();
  }

  state(): ArchiveState {
    const { keep_ms, disk, ports } = this.input;
    const { bytes, survey } = this.#upkeep;
    const stuck = disk.busy_ms > STUCK_MS ? 'the file system of --backup-dir does not respond' : '';
    const error = stuck || this.#errors.write || this.#errors.upkeep;
    const lag_ms = this.#behind_since_ms === null ? 0 : ports.clock.now_ms() - this.#behind_since_ms;
    return { keep_ms, error, revision: this.#archived, lag_ms, bytes, survey };
  }

  get window(): ArchiveWindow {
    return this.#upkeep.window;
  }

  get needsBackup(): boolean {
    return this.#upkeep.needsBackup || this.#auth_enabled_ms !== null;
  }

  noteBackup(revision: number, begun_ms: number): void {
    if (begun_ms >= (this.#auth_enabled_ms ?? 0)) this.#auth_enabled_ms = null;
    this.#upkeep.backed_up = revision;
    this.#upkeep_due_ms = -Infinity;
  }

  /** The stamps that can be found in a short time. Never rejects. */
  async stamps(revisions: readonly number[]): Promise<Map<number, Stamp>> {
    const { cluster, ports } = this.input;
    const unwritten = revisions.flatMap((revision) => this.#backlog.stampOf(revision) ?? []);
    const found = new Map(unwritten.map((stamp) => [stamp.revision, stamp]));
    const missing = revisions.filter((revision) => found.get(revision)?.late ?? true);
    if (missing.length === 0 || this.#stamp_reads >= STAMP_READS_MAX) return found;
    this.#stamp_reads++;
    const reading = this.#reader.stamps(cluster, missing).finally(() => this.#stamp_reads--);
    return new Map([...found, ...((await tryWithin(ports.clock, STAMPS_WAIT_MS, reading)) ?? [])]);
  }

  /** Like `Archive.revisionAt`, but it also knows the unwritten revisions up to `latest`. */
  async revisionAt(time_ms: number, latest: number): Promise<ArchiveMoment> {
    const { cluster, ports } = this.input;
    let next: Stamp | undefined;
    for (let stamp = this.#backlog.stampOf(latest); stamp; stamp = this.#backlog.stampOf(stamp.revision - 1)) {
      if (stamp.time_ms <= time_ms) return { ...stamp, next };
      next = stamp;
    }
    const tooSlow = new Error('the archive in --backup-dir responds too slowly; try again, or give a revision');
    if (this.#stamp_reads >= STAMP_READS_MAX) throw tooSlow;
    this.#stamp_reads++;
    const reading = this.#reader.revisionAt(cluster, time_ms).finally(() => this.#stamp_reads--);
    if (!(await tryWithin(ports.clock, REVISION_WAIT_MS, Promise.allSettled([reading])))) throw tooSlow;
    const found = await reading;
    return next?.revision === found.revision + 1 ? { ...found, next: found.next ?? next } : found;
  }

  stop(): void {
    this.input.ports.clock.clearTimeout(this.#timer);
    this.input.ports.kv.observer = undefined;
  }

  /** Call it after `stop`, while the store is open. After a failure of the node, its last changes are not trusted. */
  async close(isClean: boolean): Promise<void> {
    const { clock, kv } = this.input.ports;
    const writeRest = async (): Promise<void> => {
      await kv.flush();
      // An earlier flush may still be under way.
      while (kv.status.revision < this.#applied) await new Promise<void>((resolve) => clock.setTimeout(resolve, 10));
      await this.#running.get('write');
      await this.#run('write', () => this.#write());
    };
    if (isClean) await tryWithin(clock, CLOSE_WAIT_MS, writeRest());
    this.#logHealth();
    this.input.disk.close();
  }

  #round(): void {
    const { clock } = this.input.ports;
    this.#logHealth();
    void this.#run('write', () => this.#write()).then(() => this.#keepUp());
    this.#timer = clock.setTimeout(() => {
      this.#timer = clock.setTimeout(() => this.#round(), 0.1 * WRITE_EVERY_MS);
      if (this.#applied > this.#archived) this.input.requestFlush();
    }, 0.9 * WRITE_EVERY_MS);
  }

  async #keepUp(): Promise<void> {
    const now_ms = this.input.ports.clock.now_ms();
    if (now_ms < this.#upkeep_due_ms || this.#running.has('upkeep') || this.input.isCorrupt()) return;
    this.#upkeep_due_ms = now_ms + UPKEEP_EVERY_MS;
    await this.#run('upkeep', () => this.#upkeep.run(this.#archived));
  }

  /** Does nothing while that job is still running. */
  async #run(job: Job, work: () => Promise<void>): Promise<void> {
    if (this.#running.has(job)) return;
    const running = work()
      .then(
        () => void (this.#errors[job] = ''),
        (error: unknown) => void (this.#errors[job] = error instanceof Error ? error.message : String(error)),
      )
      .finally(() => this.#running.delete(job));
    this.#running.set(job, running);
    await running;
  }

  /** [safety] Only flushed revisions are written. */
  async #write(): Promise<void> {
    const { kv, clock } = this.input.ports;
    const flushed = kv.status.revision;
    if (flushed > this.#archived) this.#behind_since_ms ??= clock.now_ms();
    this.#archived ||= await this.#findEnd();
    do {
      if (this.input.isCorrupt()) throw new Error('the alarm CORRUPT is raised');
      this.#skipGap();
      const first = this.#archived + 1;
      const revisions = first > flushed ? [] : await this.#backlog.read(first, flushed);
      const last = this.#archived + revisions.length;
      const auth = this.#backlog.authChangesUpTo(last);
      if (revisions.length + auth.length > 0) await this.#appender.append(first, revisions, auth);
      this.#archived = last;
      this.#backlog.release(last, auth.length);
    } while (this.#archived < flushed);
    this.#behind_since_ms = null;
  }

  /** A member without files begins at the newest backup, so that a restore can go on from there. */
  async #findEnd(): Promise<number> {
    const { cluster, member, disk, directory } = this.input;
    await disk.makeDirectory(directory);
    const backup = (await this.#reader.clusters()).find((each) => each.cluster === cluster)?.backups.at(-1);
    const own = await this.#reader.lastRevision(cluster, member);
    return own || Math.min(backup?.revision ?? Infinity, this.#start_revision);
  }

  #skipGap(): void {
    const first = this.#archived + 1;
    const last = this.#backlog.firstAvailable(first) - 1;
    if (last < first) return;
    this.input.ports.logger.warn("this member's archive has a gap: the revisions are compacted", { first, last });
    this.#archived = last;
    this.#upkeep_due_ms = -Infinity;
  }

  #logHealth(): void {
    const { logger } = this.input.ports;
    const { error, revision } = this.state();
    if (error !== '' && !this.#wasFailing) logger.error('the archive fails', { error, revision });
    if (error === '' && this.#wasFailing) logger.info('the archive works again', { revision });
    this.#wasFailing = error !== '';
  }
}

/** Undefined if the work fails or takes longer. */
const tryWithin = <T>(clock: Clock, wait_ms: number, work: Promise<T>): Promise<T | undefined> =>
  new Promise((resolve) => {
    const timer = clock.setTimeout(() => resolve(undefined), wait_ms);
    void work.then(resolve, () => resolve(undefined)).finally(() => clock.clearTimeout(timer));
  });
