/** The flags of `quorate replica`. [safety] None takes a peer key: to the members, a replica is a client. */
import type { Options, Values } from '../server/config/config.js';
import { anyText, duration, type Kind, memberName, path, yesOrNo } from '../server/config/flag-types.js';
import { gatewayOptions } from '../server/gateway/gateway.js';
import { serveOptions } from '../server/options/node-options.js';

const PREFIXES_MAX = 64;

const prefixes: Kind<readonly string[]> = {
  placeholder: 'prefix',
  takes: `1 to ${PREFIXES_MAX} prefixes, in several flags or separated by commas (write \\, for a comma in a prefix)`,
  repeats: true,
  read: (text) => {
    const items = new Set(text.split(/(?<!\\),/).map((item) => item.replaceAll('\\,', ',')));
    return items.has('') || items.size > PREFIXES_MAX ? undefined : [...items];
  },
};

export const replicaOptions = {
  name: { help: 'Name of this replica (required)', kind: memberName },
  'data-dir': { help: 'Where this replica stores its data (default: NAME.quorate)', kind: path },
  prefix: { help: 'Key prefix to replicate; repeat for several (default: all keys)', kind: prefixes },
  'stale-reads': {
    help: 'While disconnected, answer linearizable reads with stale data up to this age (default: refuse them)',
    kind: duration,
  },
  user: { help: 'User to replicate as, if authentication is enabled', kind: anyText },
  'password-file': { help: 'File with the password for --user', kind: path },
  'allow-anonymous-reads': {
    help: 'Run even if authentication is enabled; anyone who reaches the replica can read its keys',
    kind: yesOrNo,
    preset: false,
  },
  'listen-metrics-urls': serveOptions['listen-metrics-urls'],
  'rocksdb-package': serveOptions['rocksdb-package'],
  ...gatewayOptions,
  'listen-client-urls': { ...gatewayOptions['listen-client-urls'], help: serveOptions['listen-client-urls'].help },
  'advertise-client-urls': {
    ...gatewayOptions['advertise-client-urls'],
    help: "URLs to show in this replica's member list (default: --listen-client-urls)",
  },
} satisfies Options;

export type ReplicaValues = Values<typeof replicaOptions>;
