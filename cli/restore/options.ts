/** The flags of `quorate restore`. */
import { REVISION_JUMP } from '../../actors/succession/successor.js';
import type { ClusterId } from '../../common/raft-types.js';
import type { Options, Values } from '../../server/config/config.js';
import { type Kind, path, textSuchAs, wholeNumber, yesOrNo } from '../../server/config/flag-types.js';
import { serveOptions } from '../../server/options/node-options.js';

const clusterId: Kind<ClusterId> = {
  takes: 'up to 16 hex digits, as in the names of the files',
  read: (text) => (/^[0-9a-f]{1,16}$/i.test(text) ? (BigInt(`0x${text}`) as ClusterId) : undefined),
};

/** The flags that choose the moment to restore. They need a directory of backups. */
export const targetOptions = {
  'to-revision': {
    help: 'restore the state as of this revision (default: the last in the archive)',
    kind: wholeNumber(1, 2 ** 52),
  },
  'to-time': {
    help: 'restore the state as of this time',
    kind: textSuchAs('a time such as 2026-12-25T14:05:00Z, 14:05 or "2h ago"'),
  },
  'cluster-id': { help: 'the cluster to restore, if the directories have files of several', kind: clusterId },
} satisfies Options;

export const restoreOptions = {
  name: serveOptions.name,
  'initial-members': {
    ...serveOptions['initial-members'],
    help: 'names of all nodes that restore this file (default: this one alone)',
  },
  'data-dir': { help: 'new or empty directory of this node (default: NAME.quorate)', kind: path },
  'cluster-name': serveOptions['cluster-name'],
  ...targetOptions,
  'bump-revision': {
    help: 'added to the revision; 0 keeps revisions, history and lease ids, for the last state of a stopped cluster',
    kind: wholeNumber(0, 10 ** 15),
    preset: REVISION_JUMP,
  },
  'mark-compacted': { help: "etcdutl's flag; implied unless --bump-revision is 0", kind: yesOrNo },
  'skip-hash-check': {
    help: 'accept a wrong or missing SHA-256; needed for the member/snap/db of a stopped etcd',
    kind: yesOrNo,
    preset: false,
  },
  'wal-dir': { help: "etcd's write-ahead log, if it is not in member/wal beside member/snap/db", kind: path },
  'discard-auth': {
    help: "leave out the file's users and roles: every client may read and write",
    kind: yesOrNo,
    preset: false,
  },
  'peer-key-file': {
    ...serveOptions['peer-key-file'],
    help: "the new cluster's peer key; needed if the file has authentication enabled, because it signs the tokens",
  },
  'auto-peer-key': {
    ...serveOptions['auto-peer-key'],
    help: 'in place of --peer-key-file: the new members draw their peer key, as those of quorate-etcd do',
  },
  'rocksdb-package': serveOptions['rocksdb-package'],
  'config-file': { help: 'YAML file with flags as keys, such as that of `quorate serve`', kind: path },
} satisfies Options;
export type RestoreValues = Values<typeof restoreOptions>;
