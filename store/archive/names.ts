/** The names of archive files and scheduled backups: `TIME-CLUSTER-MEMBER-rREVISION`, then `.archive` or `.db`. */
import { hex16 } from '../../common/base/bytes.js';
import type { ClusterId } from '../../common/raft-types.js';
import { nameInFile } from '../member-file-name.js';
import type { NamedFile } from './types.js';

const NAME = /^(\d{4}-\d\d-\d\dT\d\d)(\d\d)(\d\d(?:\.\d{3})?Z)-([0-9a-f]{16})-(.+)-r(\d{1,16})\.(archive|db)$/;

export function archiveName(cluster: ClusterId, member: string, stamp_ms: number, revision: number): string {
  const time = new Date(stamp_ms).toISOString().replaceAll(':', '');
  return `${time}-${hex16(cluster)}-${nameInFile(member)}-r${revision}.archive`;
}

function parseName(name: string, wanted: string): NamedFile | undefined {
  const [, hour, minute, second, cluster, member = '', revision, ending] = NAME.exec(name) ?? [];
  const stamp_ms = Date.parse([hour, minute, second].join(':'));
  if (ending !== wanted || !(stamp_ms >= 0)) return undefined;
  return { name, cluster: BigInt(`0x${cluster}`) as ClusterId, member, stamp_ms, revision: Number(revision) };
}

export const parseArchiveName = (name: string): NamedFile | undefined => parseName(name, 'archive');
export const parseBackupName = (name: string): NamedFile | undefined => parseName(name, 'db');

/** The subdirectory for the files of an abandoned history, the newest of which was begun at `stamp_ms`. */
export const abandonedName = (cluster: ClusterId, stamp_ms: number): string =>
  `abandoned-${hex16(cluster)}-${new Date(stamp_ms).toISOString().replaceAll(':', '')}`;

export const isAbandonedName = (name: string, cluster: ClusterId): boolean =>
  name.startsWith(`abandoned-${hex16(cluster)}-`);
