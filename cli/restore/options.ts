/** The flags of `quorate restore`. */
import type { ClusterId } from '../../common/raft-types.js';
import { REVISION_JUMP } from '../../common/revision-clock.js';
import type { Options, Values } from '../../server/config/config.js';
import { type Kind, path, textSuchAs, wholeNumber, yesOrNo } from '../../server/config/flag-types.js';
import { serveOptions } from '../../server/options/node-options.js';

const clusterId: Kind<ClusterId> = {
  placeholder: 'id',
  takes: 'up to 16 hex digits, as in the backup file names',
  read: (text) => (/^[0-9a-f]{1,16}$/i.test(text) ? (BigInt(`0x${text}`) as ClusterId) : undefined),
};

/** The flags that choose the moment to restore. They need a directory of backups. */
export const targetOptions = {
  'to-revision': { help: 'Restore to this revision (default: the last one archived)', kind: wholeNumber(1, 2 ** 52) },
  'to-time': {
    help: 'Restore to this time, such as 14:05 or "2h ago"',
    kind: textSuchAs('time', 'a time such as 2026-12-25T14:05:00Z, 14:05 or "2h ago"'),
  },
  'cluster-id': { help: 'Cluster to restore, if the backups are from several', kind: clusterId },
} satisfies Options;

export const restoreOptions = {
  name: serveOptions.name,
  'initial-members': {
    ...serveOptions['initial-members'],
    help: 'Names of all nodes of the restored cluster (default: only this node)',
  },
  'data-dir': { help: 'New or empty directory to restore into (default: NAME.quorate)', kind: path },
  'cluster-name': serveOptions['cluster-name'],
  ...targetOptions,
  'bump-revision': {
    help: 'Added to the revision unless the clock raises it; 0 keeps the history and lease IDs of a stopped cluster',
    kind: wholeNumber(0, 10 ** 15),
    preset: REVISION_JUMP,
  },
  'mark-compacted': { help: 'Accepted as in etcdutl; implied unless --bump-revision is 0', kind: yesOrNo },
  'skip-hash-check': {
    help: "Accept a wrong or missing SHA-256, as in etcd's member/snap/db",
    kind: yesOrNo,
    preset: false,
  },
  'accept-data-loss': {
    help: 'Salvage a damaged data directory even if some of its data is lost',
    kind: yesOrNo,
    preset: false,
  },
  'wal-dir': { help: "etcd's write-ahead log (default: member/wal next to member/snap)", kind: path },
  'discard-auth': {
    help: 'Drop all users and roles, so that any client can read and write',
    kind: yesOrNo,
    preset: false,
  },
  'peer-key-file': {
    ...serveOptions['peer-key-file'],
    help: "The new cluster's peer key; needed if the backup has authentication enabled",
  },
  'auto-peer-key': {
    ...serveOptions['auto-peer-key'],
    help: 'The new members will generate their peer key, as with quorate-etcd',
  },
  'rocksdb-package': serveOptions['rocksdb-package'],
  'config-file': { help: 'YAML file of settings, such as the one for quorate serve', kind: path },
} satisfies Options;
export type RestoreValues = Values<typeof restoreOptions>;
