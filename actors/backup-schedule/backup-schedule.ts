/**
 * The actor of scheduled backups (runner.ts) and of the archive of changes (archive/archiver.ts). Without
 * `--backup-dir` it does nothing.
 */
import type { BriefSummary } from '../../common/api/actor-summaries.js';
import { hasVoter, membersOf } from '../../common/api/members.js';
import { stepOf } from '../../common/auth/accounts.js';
import type { ClusterId, EffectOf, MemberId } from '../../common/raft-types.js';
import { durationText } from '../../common/text/durations.js';
import type { Schedule } from '../../machines/backup/schedule.js';
import type { Self } from '../../transport/ports/peers.js';
import { type Actor, fromClass } from '../shared/actor.js';
import { catchUp, writeBackup } from '../shared/calls/backup.js';
import type { BackupScheduleMessage } from '../shared/messages/addresses.js';
import { postIfOpen, type System } from '../shared/messages/dispatch.js';
import type { NodePorts, NodeSettings, Owner } from '../shared/ports.js';
import type { BackupScheduleView, BackupState } from '../shared/views/backup-schedule.js';
import { Archiver } from './archive/archiver.js';
import { Lateness } from './archive/lateness.js';
import { SerialDisk } from './archive/serial-disk.js';
import { ScheduleRunner } from './runner.js';

export interface BackupScheduleInput {
  readonly ports: Pick<
    NodePorts,
    'kv' | 'log' | 'peers' | 'backupDirectory' | 'archiveDisk' | 'vitals' | 'clock' | 'logger'
  >;
  readonly settings: NodeSettings;
  readonly self: Self;
  readonly owner: Pick<Owner, 'atClose'>;
  readonly cluster: ClusterId;
}

class BackupSchedule implements Actor<BackupScheduleMessage> {
  readonly #stopped = new AbortController();
  /** Null without `--backup-dir`. */
  #runner: ScheduleRunner | null = null;
  /** Undefined without `--archive`. */
  #archive: ReturnType<typeof startArchive>;
  #backup: BackupState | null = null;
  /** `unfit`: this member is no voter or has no leader, so it takes no backups. */
  #role: Schedule['role'] = 'unfit';
  #isCorrupt = false;
  #others: readonly MemberId[] = [];
  readonly view: BackupScheduleView = { backup: () => this.#backup, archive: () => this.#archive?.archiver };

  constructor(
    private readonly input: BackupScheduleInput,
    private readonly system: System,
  ) {}

  start(): void {
    const { ports, settings, self, cluster } = this.input;
    if (settings.backup_schedule === undefined || ports.backupDirectory === undefined) return;
    const { archive, ...schedule } = settings.backup_schedule;
    ports.logger.info('scheduled backups enabled', schedule);
    if (archive !== undefined) ports.logger.info('archiving enabled', { ...archive });
    const isCorrupt = (): boolean => this.#isCorrupt;
    this.#archive = startArchive(this.input, this.system, isCorrupt);
    this.#runner = new ScheduleRunner({
      ...schedule,
      archiver: this.#archive?.archiver,
      ports,
      cluster,
      self: self.member.id,
      period_ms: settings.election_ticks * settings.tick_ms,
      directory: ports.backupDirectory,
      signal: this.#stopped.signal,
      isCorrupt,
      authStep: () => stepOf(ports.kv.auth),
      write: (path) => writeBackup(this.system, path),
      publish: (report, backup) => {
        ports.peers.sendBackupReport(this.#others, report);
        this.#backup = backup;
      },
    });
  }

  handle(message: BackupScheduleMessage): void {
    if (this.#runner === null) return;
    switch (message.type) {
      case 'reported':
        return this.#runner.receive(message.from, message.report);
      case 'compared':
        this.#isCorrupt = message.corrupt;
        return;
      case 'tick':
        this.#archive?.lateness.tick();
        return this.#runner.tick(this.#role, this.#others);
      case 'reportStatus':
        this.#archive?.lateness.noteStatus(message);
        return this.#statusChanged(message);
    }
  }

  close(): void {
    this.#stopped.abort();
    this.#archive?.archiver.stop();
  }

  summary(): BriefSummary {
    const { error = '', age_ms = Infinity } = this.#backup ?? {};
    const running = error === '' ? 'scheduled' : 'failing';
    return {
      state: this.#runner === null ? 'off' : running,
      queued: 0,
      facts: {
        'newest backup': age_ms === Infinity ? 'none' : `${durationText(age_ms)} old`,
        archive: this.#archive === undefined ? 'off' : 'on',
      },
    };
  }

  #statusChanged({ configuration, leader }: EffectOf<'reportStatus'>): void {
    const self = this.input.self.member.id;
    this.#others = membersOf(configuration).flatMap(({ id }) => (id === self ? [] : [id]));
    if (leader === null || !hasVoter(configuration, self)) this.#role = 'unfit';
    else this.#role = leader === self ? 'leader' : 'follower';
  }
}

export const backupScheduleActor = fromClass(BackupSchedule);

function startArchive(
  { ports, settings, cluster, owner }: BackupScheduleInput,
  system: System,
  isCorrupt: () => boolean,
) {
  const schedule = settings.backup_schedule;
  if (schedule?.archive === undefined || ports.archiveDisk === undefined) return undefined;
  const lateness = new Lateness(ports, settings.tick_ms, () => catchUp(system));
  const archiver = new Archiver({
    ...schedule.archive,
    ports,
    cluster,
    member: settings.name,
    directory: schedule.directory,
    disk: new SerialDisk(ports.archiveDisk, ports.clock),
    isCorrupt,
    isLate: (entry) => lateness.isLate(entry),
    catchUp: () => catchUp(system),
    requestFlush: () => postIfOpen(system, 'state', { type: 'flushRequested' }),
  });
  owner.atClose((isClean) => archiver.close(isClean));
  return { archiver, lateness };
}
