/** The flags of `quorate pod`: those of a node, without the ones that the pod decides. */
import type { Options, Values } from '../../server/config/config.js';
import { anyText, path } from '../../server/config/flag-types.js';
import { serveOptions } from '../../server/options/node-options.js';
import { restoreOptions, targetOptions } from '../restore/options.js';

const {
  join: _join,
  'initial-cluster': _cluster,
  'initial-members': _members,
  'initial-cluster-state': _state,
  ...nodeOptions
} = serveOptions;

export const podOptions = {
  'peer-domain': { help: "with --listen-peer-urls: the pods' peer URLs are https://POD.DOMAIN:2380", kind: anyText },
  'users-file': { help: "the chart's users and roles, as JSON; enables authentication", kind: path },
  'restore-file': {
    help: 'found the cluster from this backup, or directory of backups; ignored once it is founded',
    kind: path,
  },
  'bump-revision': restoreOptions['bump-revision'],
  ...targetOptions,
  ...nodeOptions,
  'peer-key-file': { help: 'the secret that members share (default: that of the Secret SET-peer-key)', kind: path },
} satisfies Options;
export type PodValues = Values<typeof podOptions>;
