/** The flags of `quorate replica`. [safety] None takes a peer key: to the members, a replica is a client. */
import type { Options, Values } from '../config/config.js';
import { anyText, duration, type Kind, memberName, path, yesOrNo } from '../config/flag-types.js';
import { gatewayOptions } from '../gateway/gateway.js';
import { serveOptions } from '../options/node-options.js';

const PREFIXES_MAX = 64;

const prefixes: Kind<readonly string[]> = {
  takes: `1 to ${PREFIXES_MAX} prefixes, in several flags or separated by commas (write \\, for a comma in a prefix)`,
  repeats: true,
  read: (text) => {
    const items = new Set(text.split(/(?<!\\),/).map((item) => item.replaceAll('\\,', ',')));
    return items.has('') || items.size > PREFIXES_MAX ? undefined : [...items];
  },
};

export const replicaOptions = {
  name: { help: 'name of this replica', kind: memberName },
  'data-dir': { help: 'data directory of this replica (default: NAME.quorate)', kind: path },
  prefix: { help: 'keys to keep (default: all)', kind: prefixes },
  'stale-reads': {
    help:
      'while cut off, answer linearizable reads from a copy up to this age; ' +
      'they are then not linearizable (default: refuse them)',
    kind: duration,
  },
  user: { help: 'user that copies the prefixes, if the cluster has auth enabled', kind: anyText },
  'password-file': { help: 'file with the password of --user', kind: path },
  'allow-anonymous-reads': {
    help: 'run although the cluster has auth enabled: whoever reaches this replica reads its prefixes',
    kind: yesOrNo,
    preset: false,
  },
  'listen-metrics-urls': serveOptions['listen-metrics-urls'],
  'rocksdb-package': serveOptions['rocksdb-package'],
  ...gatewayOptions,
  'advertise-client-urls': {
    ...gatewayOptions['advertise-client-urls'],
    help: 'where etcd clients reach this replica: its member list has only these URLs (default: --listen-client-urls)',
  },
} satisfies Options;

export type ReplicaValues = Values<typeof replicaOptions>;
