/** The flags of `quorate pod`: those of a node, without the ones that the pod decides. */
import type { Options, Values } from '../../server/config/config.js';
import { anyText, type Kind, path } from '../../server/config/flag-types.js';
import { serveOptions } from '../../server/options/node-options.js';
import { restoreOptions, targetOptions } from '../restore/options.js';

const {
  join: _join,
  'initial-cluster': _cluster,
  'initial-members': _members,
  'initial-cluster-state': _state,
  ...nodeOptions
} = serveOptions;

/** Stands for the id of a cluster of which only the key is left. */
export const UNKNOWN_CLUSTER = 'unknown';

const recordedCluster: Kind<string> = {
  takes: `a cluster's id of 16 hex digits, or ${UNKNOWN_CLUSTER}`,
  read: (text) => (text === UNKNOWN_CLUSTER || /^[0-9a-f]{16}$/.test(text) ? text : undefined),
};

export const podOptions = {
  'peer-domain': { help: "with --listen-peer-urls: the pods' peer URLs are https://POD.DOMAIN:2380", kind: anyText },
  'users-file': { help: "the chart's users and roles, as JSON; enables authentication", kind: path },
  'restore-file': {
    help: 'found the cluster from this backup, or directory of backups; ignored once it is founded',
    kind: path,
  },
  'replace-cluster': {
    help: 'give up the cluster with this id, set its data aside, and found another',
    kind: recordedCluster,
  },
  'older-than': {
    help: 'confirms that --cluster-id is meant, although the backups have newer files of this cluster',
    kind: targetOptions['cluster-id'].kind,
  },
  'moved-from': { help: 'take over the volumes of this namespace, whose pods have stopped for good', kind: anyText },
  'copied-from': { help: "make an independent cluster of copies of this namespace's volumes", kind: anyText },
  'bump-revision': restoreOptions['bump-revision'],
  ...targetOptions,
  ...nodeOptions,
  'peer-key-file': { help: 'the secret that members share (default: that of the Secret SET-peer-key)', kind: path },
} satisfies Options;
export type PodValues = Values<typeof podOptions>;
