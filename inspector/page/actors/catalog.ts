/** What each actor is for, and what makes it work. The names are system ids. */

export interface ActorInfo {
  readonly job: string;
  /** What its queue holds, in the singular and the plural. */
  readonly unit: readonly [string, string];
  /** How to give the idle actor work: a short hint, and the command or flag that follows it. */
  readonly trigger?: readonly [words: string, command: string];
}

const put = ['Write a key:', 'quoratectl put greeting hello'] as const;
const entries = ['entry', 'entries'] as const;
const requests = ['request', 'requests'] as const;
const messages = ['message', 'messages'] as const;

const connection = (carries: string): ActorInfo => ({
  job: `The connection to NATS that carries ${carries}. Its chart decides when to dial, and when to leave a server.`,
  unit: messages,
});

const catalog: Readonly<Record<string, ActorInfo>> = {
  requests: {
    job: 'Admits clients’ requests, proposes the writes to Raft in batches, and answers each when it is applied.',
    unit: requests,
    trigger: put,
  },
  raft: {
    job: 'Runs the Raft statechart: it elects a leader, orders entries, and commits those that a quorum has synced.',
    unit: entries,
  },
  log: {
    job: 'Writes Raft’s entries to disk. Those that arrive during a sync share the next one.',
    unit: entries,
    trigger: put,
  },
  peers: {
    job: 'Sends Raft’s messages to the other members, and notices when one of them is gone.',
    unit: messages,
    trigger: put,
  },
  apply: {
    job: 'Runs committed commands on the store in memory. Each change of keys makes a new revision.',
    unit: entries,
    trigger: put,
  },
  state: {
    job: 'Flushes applied entries to RocksDB. No client waits for it: after a crash, the log has them.',
    unit: entries,
    trigger: put,
  },
  leaseTicker: {
    job: 'Counts down each lease at the leader. A renewal restarts the count; at zero, it proposes a revocation.',
    unit: requests,
    trigger: ['Grant a lease:', 'quoratectl lease grant 30'],
  },
  watchHub: {
    job: 'Sends each change to the watchers of its keys. A slow watcher falls behind, and never delays a write.',
    unit: ['revision', 'revisions'],
    trigger: ['Start a watch:', 'quoratectl watch --prefix greeting'],
  },
  coordination: {
    job: 'Serves locks, elections and registrations at the leader.',
    unit: requests,
    trigger: ['Take a lock twice, so that one request waits:', 'quoratectl lock demo'],
  },
  members: {
    job: 'Adds, promotes and removes members, one change at a time.',
    unit: ['change', 'changes'],
    trigger: ['Add a member:', 'quorate serve --name n4 --join'],
  },
  snapshot: {
    job: 'Sends the whole store to a member that is too far behind for the log, or fetches it from the leader.',
    unit: ['transfer', 'transfers'],
    trigger: ['A new member needs one if the log no longer begins at 1:', 'quorate serve --join'],
  },
  compactor: {
    job: 'Proposes automatic compactions at the leader. It also logs a full quota, full memory and a slow disk.',
    unit: ['compaction', 'compactions'],
    trigger: ['To have it compact, start the nodes with', '--auto-compaction-retention 1m'],
  },
  hashCheck: {
    job: 'Compares the hashes of the members’ stores, to find one that has diverged.',
    unit: ['hash', 'hashes'],
    trigger: ['It runs by itself. To compare the stores now:', 'quoratectl endpoint hashkv'],
  },
  backup: {
    job: 'Copies the store into etcd snapshot files, and serves their downloads.',
    unit: ['copy', 'copies'],
    trigger: ['Save a snapshot:', 'quoratectl snapshot save backup.db'],
  },
  backupSchedule: {
    job: 'Has a backup written when one is due, and writes the archive.',
    unit: ['backup', 'backups'],
    trigger: ['Start the nodes with', '--backup-dir backups'],
  },
  eventFeed: {
    job: 'Publishes each change on a NATS subject, at the leader.',
    unit: ['event', 'events'],
    trigger: ['Start the nodes with', '--event-feed'],
  },
  'nats.control': connection('heartbeats and votes'),
  'nats.bulk': connection('Raft’s entries'),
  'nats.snapshot': connection('snapshots'),
  'nats.clients': connection('the clients’ requests and responses'),
  'nats.feed': connection('the event feed'),
  'nats.etcdApi': connection('the calls that the etcd API forwards'),
  'nats.greetings': connection('the greetings between nodes with their own servers'),
  inspector: { job: 'Sends the reports that this page shows, and runs drills.', unit: messages },
  beat: { job: 'Sends a tick to each actor that keeps time.', unit: messages },
  node: { job: 'Opens the stores, enters the cluster, starts the actors, and stops them in order.', unit: messages },
  rooms: { job: 'Starts the member’s actors together. If one of them fails, it stops them all.', unit: messages },
};

const child: ActorInfo = { job: 'Does one piece of work for its parent, and then stops.', unit: messages };

export const infoOf = (name: string): ActorInfo => (Object.hasOwn(catalog, name) ? (catalog[name] ?? child) : child);
