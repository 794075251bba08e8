/** The flags of scheduled backups and of the archive. */
import { join, resolve, sep } from 'node:path';
import type { NodeSettings } from '../../actors/shared/ports.js';
import { ConfigError, type Options, type Values } from '../config/config.js';
import { type Kind, path, size, wholeNumber } from '../config/flag-types.js';
import { readDurationMs } from '../config/spellings.js';

const INTERVAL_HOURS = 6;
const KEEP = 8;
const ARCHIVE_GIB = 16;

/** As a path, `s3://bucket` would silently become a local directory named `s3:`. */
const localPath: Kind<string> = {
  ...path,
  takes: 'a local path, not a URL: mount the storage, or copy the files to it',
  secret: (text) => /:\/\/.*@/.test(text),
  read: (text) => (text.includes('://') ? undefined : path.read(text)),
};

/** File names have whole seconds. */
const interval: Kind<number> = {
  placeholder: 'duration',
  takes: 'a duration of at least 1s, such as 30m, 6h or 1d',
  read: (text) => {
    const interval_ms = readDurationMs(text) ?? 0;
    return interval_ms >= 1_000 ? interval_ms : undefined;
  },
};

export const backupOptions = {
  'backup-dir': { help: 'Write scheduled backups to this directory', kind: localPath },
  'backup-interval': { help: `Time between the cluster's backups (default: ${INTERVAL_HOURS}h)`, kind: interval },
  'backup-keep': {
    help: `Recent backups each member keeps, plus one a day for 14 days (default: ${KEEP})`,
    kind: wholeNumber(1, 10_000, 'files'),
  },
  archive: { help: 'Keep every change in --backup-dir this long, for point-in-time restore', kind: interval },
  'archive-bytes': {
    help: `Size limit of each member's archive; the oldest files go first (default: ${ARCHIVE_GIB}GiB)`,
    kind: size(2 ** 20, 2 ** 50),
  },
} satisfies Options;

/** Does not touch the directory: a node starts even if it cannot write backups. */
export function backupSchedule(
  values: Values<typeof backupOptions>,
  dataDirectory: string,
): Pick<NodeSettings, 'backup_schedule'> {
  const given = values['backup-dir'];
  if (values['archive-bytes'] !== undefined && values.archive === undefined) {
    throw new ConfigError('--archive-bytes needs --archive, such as --archive 7d: without it, nothing is archived');
  }
  if (given === undefined) {
    const flag = (['backup-interval', 'backup-keep', 'archive'] as const).find((each) => values[each] !== undefined);
    if (flag === undefined) return {};
    throw new ConfigError(`--${flag} needs --backup-dir: without a directory, no backups are written`);
  }
  const directory = resolve(given);
  if (join(directory, sep).startsWith(join(resolve(dataDirectory), sep))) {
    throw new ConfigError(
      `--backup-dir: ${JSON.stringify(given)} is inside the data directory ${JSON.stringify(dataDirectory)}, ` +
        'and would be lost with it: choose one outside it, ideally on another disk',
    );
  }
  const interval_ms = values['backup-interval'] ?? INTERVAL_HOURS * 3_600_000;
  const bytes_max = values['archive-bytes'] ?? ARCHIVE_GIB * 2 ** 30;
  const archive = values.archive === undefined ? {} : { archive: { keep_ms: values.archive, bytes_max } };
  return { backup_schedule: { directory, interval_ms, keep: values['backup-keep'] ?? KEEP, ...archive } };
}
