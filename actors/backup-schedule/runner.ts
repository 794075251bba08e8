/**
 * Carries out the backup schedule at one member: runs its disk work, sends its reports and records its failures.
 *
 * The members tell each other of their backups in *reports*. From those, machines/backup/schedule.ts decides when this
 * member writes the next one. After a change of users, each member also writes an *extra* backup (auth-changes.ts),
 * which leaves the schedule as it is.
 */
import {
  initialSchedule,
  type Newest,
  ageOfNewest,
  reportOf,
  type Schedule,
  type ScheduleEvent,
  type ScheduleRules,
  stepSchedule,
} from '../../machines/backup/schedule.js';
import type { MemberId } from '../../common/raft-types.js';
import type { BackupReport } from '../../common/operations/status.js';
import type { BackupState } from '../shared/views/backup-schedule.js';
import { AuthChanges } from './auth-changes.js';
import { findNewest, type OwnBackup, type ScheduleFiles, writeScheduled } from './files.js';

/** Longer than a copy may take. Work that lasts so long is stuck in the file system, and cannot be cancelled. */
const STUCK_MINUTES = 15;

export interface RunnerInput extends ScheduleFiles, ScheduleRules {
  /** Aborted when the node stops. */
  readonly signal: AbortSignal;
  /** Called once in each period, and on every change. */
  readonly publish: (report: BackupReport, state: BackupState) => void;
}

export class ScheduleRunner {
  #schedule = initialSchedule;
  #error = '';
  #published_ms = -Infinity;
  /** Disk work never overlaps, so a hung directory holds only one of the threads that also write the log. */
  #work: { deadline_ms: number } | null = null;
  readonly #authChanges = new AuthChanges();
  /** This member's newest backup, if it is an extra one. */
  #extra: OwnBackup | null = null;

  constructor(private readonly input: RunnerInput) {
    void this.#run(() => this.#findNewest());
  }

  receive(from: MemberId, report: BackupReport): void {
    this.#step({ type: 'reported', from, report });
  }

  tick(role: Schedule['role'], members: readonly MemberId[]): void {
    const now_ms = this.input.ports.clock.now_ms();
    if (this.#work !== null && now_ms >= this.#work.deadline_ms) {
      this.#work.deadline_ms = Infinity;
      this.#fail(`still running after ${STUCK_MINUTES} minutes: check that the file system of --backup-dir responds`);
    }
    const isUrgent = this.input.archiver?.needsBackup ?? false;
    this.#authChanges.observe(this.input.authStep(), now_ms);
    const isOutdated = this.#authChanges.needsBackup(now_ms);
    // A member whose disk work is still running cannot take the next backup.
    this.#step({ type: 'tick', role: this.#work === null ? role : 'unfit', members, isUrgent, isOutdated });
    if (this.#work !== null || this.#schedule.phase !== 'writing') return;
    const isExtra = isOutdated && !isUrgent && ageOfNewest(this.#schedule, now_ms) < this.input.interval_ms;
    void this.#run(() => this.#write(isExtra));
  }

  async #findNewest(): Promise<Newest | null> {
    const found = await findNewest(this.input);
    if (found !== null) this.#authChanges.noteBackup(found.auth_step, 0, this.input.ports.clock.now_ms());
    return found;
  }

  /** Resolves with the backup that the schedule counts from. */
  async #write(isExtra: boolean): Promise<Newest | null> {
    const written = await writeScheduled(this.input, this.#extra?.path);
    const now_ms = this.input.ports.clock.now_ms();
    this.#authChanges.noteBackup(written.auth_step, now_ms - written.begun_ms, now_ms);
    this.#extra = isExtra ? written : null;
    return isExtra ? this.#schedule.newest : written;
  }

  #step(event: ScheduleEvent): void {
    const now_ms = this.input.ports.clock.now_ms();
    const before = this.#schedule;
    const schedule = stepSchedule(this.input, before, event, now_ms);
    this.#schedule = schedule;
    const hasChanged = schedule.phase !== before.phase || event.type === 'succeeded' || event.type === 'failed';
    const isReportDue = hasChanged || now_ms - this.#published_ms >= this.input.period_ms;
    if (this.input.signal.aborted || !isReportDue) return;
    this.#published_ms = now_ms;
    const age_ms = Math.min(ageOfNewest(schedule, now_ms), now_ms - (this.#extra?.begun_ms ?? -Infinity));
    this.input.publish(reportOf(schedule, now_ms), { error: this.#error, age_ms });
  }

  /** [safety] No error of a backup leaves this method: it would end the node. */
  async #run(work: () => Promise<Newest | null>): Promise<void> {
    this.#work = { deadline_ms: this.input.ports.clock.now_ms() + STUCK_MINUTES * 60_000 };
    try {
      const newest = await work();
      this.#error = '';
      this.#step({ type: 'succeeded', newest });
    } catch (error) {
      if (!this.input.signal.aborted) this.#fail(error instanceof Error ? error.message : String(error));
    } finally {
      this.#work = null;
    }
  }

  #fail(reason: string): void {
    const { logger, vitals } = this.input.ports;
    this.#error = reason.replace(/^quorate: /, '');
    vitals.counts.backups_failed++;
    this.#step({ type: 'failed' });
    logger.error('scheduled backup failed', { error: this.#error });
  }
}
