/** The flags of a command in `--help`: the essential flags first, then the others by subject. */
import type { Option, Options } from './config.js';
import { type Row, section, withDefault } from './help-page.js';

/** A flag is listed under the first heading that matches its name. */
const subjects: Readonly<Record<string, RegExp>> = {
  'Changing an existing folder': /^(add-|remove-|new-|drop-old-|(setup|check|skip-check|install-step)$)/,
  'Membership and elections':
    /^(initial-|force-new-cluster|cluster-record|trust-log-end|max-learners|heartbeat-|election-)/,
  'Connection to NATS':
    /^(servers|ignore-announced-.*|cluster-name|inbox-prefix|nats-(user|password|token|nkey|creds)|cacert|cert|key)$/,
  'Built-in NATS server': /^(listen-(peer|nats)-|peer-|(auto|insecure)-peer-key|nats-(guests|server-path))/,
  'etcd API': /-client-(http-)?urls$|^(insecure-listen|enable-grpc-|max-concurrent-|host-whitelist|cors)/,
  'TLS for etcd clients': /^(cert-file|key-file|trusted-ca-|client-c|cipher-|tls-|auto-tls|self-signed-)/,
  Authentication: /^(auth-|bcrypt-|user$|password|discard-auth|allow-anonymous-)/,
  'Restoring to a point in time': /^(to-|cluster-id|older-than)/,
  "Restoring from etcd's files": /^(mark-compacted|skip-hash-check|wal-dir)/,
  'Limits, leases and watches': /^(quota-|limits-file|app-space|max-|min-lease-|watch-|event-feed)/,
  Storage: /^(auto-compaction-|snapshot-count|corrupt-check-|rocksdb-)/,
  Backups: /^(backup-|archive)/,
  'Logging and diagnostics': /^(log-|warning-|listen-metrics-|drill|debug|allow-unknown-)/,
  "etcd's older flag names": /^experimental-/,
};

/** The flags that match no subject follow the essential flags. */
export function flagSections(options: Options, essential: readonly string[]): readonly string[] {
  const others = Object.keys(options).filter((flag) => !essential.includes(flag));
  const under = (subject?: string): readonly string[] => others.filter((flag) => subjectOf(flag) === subject);
  const rows = (flags: readonly string[]) => flags.flatMap((flag) => (options[flag] ? [row(flag, options[flag])] : []));
  return [
    section('Flags', rows([...essential, ...under()])),
    ...Object.keys(subjects).map((subject) => section(subject, rows(under(subject)))),
  ];
}

const subjectOf = (flag: string): string | undefined =>
  Object.keys(subjects).find((subject) => subjects[subject]?.test(flag));

function row(flag: string, { help, kind, preset = '' }: Option<unknown>): Row {
  const value = kind.alone === undefined ? `<${kind.placeholder}>` : `[<${kind.placeholder}>]`;
  return [kind.placeholder === undefined ? `--${flag}` : `--${flag} ${value}`, withDefault(help, String(preset))];
}
