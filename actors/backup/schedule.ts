/** The actor of scheduled backups. Without `--backup-dir` it sends nothing and ignores its messages. */
import { fromCallback } from 'xstate';
import { membersOf } from '../../common/api/members.js';
import type { ClusterId, MemberId } from '../../common/raft-types.js';
import type { Self } from '../../transport/ports/peers.js';
import { postIfOpen } from '../dispatch.js';
import type { Schedule } from '../../machines/backup/schedule.js';
import type { BackupScheduleMessage } from './messages.js';
import type { NodePorts, NodeSettings } from '../ports.js';
import { writeBackup } from './backup.js';
import { ScheduleRunner } from './schedule-runner.js';

export interface BackupScheduleInput {
  readonly ports: NodePorts;
  readonly settings: NodeSettings;
  readonly self: Self;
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

  ports.logger.info('backups are scheduled', { ...settings.backup_schedule });
  const runner = new ScheduleRunner({
    ...settings.backup_schedule,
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
        return runner.tick(role, others);
      case 'reportStatus': {
        const { configuration, leader } = message;
        const votes = configuration.voters.some(({ id }) => id === self.member.id);
        others = membersOf(configuration).flatMap(({ id }) => (id === self.member.id ? [] : [id]));
        if (leader === null || !votes) role = 'unfit';
        else role = leader === self.member.id ? 'leader' : 'follower';
      }
    }
  });
  return () => stopped.abort();
});
