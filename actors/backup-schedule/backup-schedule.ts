/** The actor of scheduled backups and of the archive. Without `--backup-dir` it does nothing. */
import { fromCallback } from 'xstate';
import { membersOf } from '../../common/api/members.js';
import type { ClusterId, MemberId } from '../../common/raft-types.js';
import type { Self } from '../../transport/ports/peers.js';
import { Archiver } from './archive/archiver.js';
import { Lateness } from './archive/lateness.js';
import { SerialDisk } from './archive/serial-disk.js';
import { post, postIfOpen, type System } from '../shared/messages/dispatch.js';
import type { Schedule } from '../../machines/backup/schedule.js';
import type { BackupScheduleMessage } from '../shared/messages/backup.js';
import type { NodePorts, NodeSettings, Owner } from '../shared/ports.js';
import { catchUp, writeBackup } from '../shared/messages/backup-calls.js';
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

export const backupScheduleActor = fromCallback<BackupScheduleMessage, BackupScheduleInput>((actor) => {
  const { receive, system } = actor;
  const { ports, settings, self, cluster } = actor.input;
  if (settings.backup_schedule === undefined || ports.backupDirectory === undefined) return undefined;
  const stopped = new AbortController();
  let role: Schedule['role'] = 'unfit';
  let corrupt = false;
  let others: readonly MemberId[] = [];

  const { archive, ...schedule } = settings.backup_schedule;
  ports.logger.info('scheduled backups enabled', schedule);
  if (archive !== undefined) ports.logger.info('archiving enabled', { ...archive });
  const { archiver, lateness } = startArchive(actor.input, system, () => corrupt) ?? {};
  const runner = new ScheduleRunner({
    ...schedule,
    archiver,
    ports,
    cluster,
    self: self.member.id,
    period_ms: settings.election_ticks * settings.tick_ms,
    directory: ports.backupDirectory,
    signal: stopped.signal,
    isCorrupt: () => corrupt,
    write: (path) => writeBackup(system, path),
    publish: (report, backup) => {
      ports.peers.sendBackupReport(others, report);
      postIfOpen(system, 'requests', { type: 'stateUpdated', update: { backup } });
    },
  });

  receive((message) => {
    switch (message.type) {
      case 'reported':
        return runner.receive(message.from, message.report);
      case 'compared':
        corrupt = message.corrupt;
        return;
      case 'tick':
        lateness?.tick();
        return runner.tick(role, others);
      case 'reportStatus': {
        lateness?.noteStatus(message);
        const { configuration, leader } = message;
        const votes = configuration.voters.some(({ id }) => id === self.member.id);
        others = membersOf(configuration).flatMap(({ id }) => (id === self.member.id ? [] : [id]));
        if (leader === null || !votes) role = 'unfit';
        else role = leader === self.member.id ? 'leader' : 'follower';
      }
    }
  });
  return () => {
    stopped.abort();
    archiver?.stop();
  };
});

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
  post(system, 'requests', { type: 'stateUpdated', update: { archive: archiver } });
  return { archiver, lateness };
}
