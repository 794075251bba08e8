/** Which test files a command runs. Each entry is the beginning of a path below test/. */

/** `npm test` runs these. They need no program but Node.js and the NATS server, and take a few minutes together. */
const standard = [
  // Mostly in memory.
  'actors/',
  'auth/',
  'bench/',
  'cli/pod/entry.',
  'cli/pod/volumes.',
  'cli/quorate-etcd/translation.',
  'cli/quoratectl/',
  'cli/up-',
  'client/',
  'common/',
  'deploy/files.',
  'doctor/',
  'inspector/',
  'machines/',
  'model-check/',
  'mutation/',
  'playground/session.',
  'process/chaos/checks/',
  'process/chaos/schedule.',
  'replica/router.',
  'run.',
  'scenarios/',
  'scripts/',
  'server/config.',
  'server/container.',
  'server/exit-codes.',
  'server/limits-file.',
  'server/metrics.',
  'server/nats-options.',
  'server/peer-key.',
  'simulation/',
  'store/',
  'test-kit/test-server/',
  'transport/',
  // Real processes, on NATS and RocksDB.
  'access/logins.',
  'conformance/',
  'docs.',
  'examples/reporter-machine.',
  'examples/settings.',
  'process/edge/rights.',
  'process/faults/archive.',
  'process/faults/chaos.',
  'process/faults/kill.',
  'process/faults/minority.',
  'process/programs/backup-schedule.',
  'process/programs/size-limits.',
];

/** These lie in the folders above, but are left to `npm run test:all`. */
const needsAnotherProgram = [
  'cli/up-mac.',
  'transport/http2/h2spec.',
  'conformance/etcd.',
  'inspector/page.',
  'inspector/served/',
  'store/engine/rocks-engine.',
];
/** The set-up may find NATS 2.9, whose routes have bugs. `.ci/run` runs these on the server that Quorate packages. */
const opensRoutes = ['transport/nats/server-pool.', 'transport/nats/connection/nearest.'];
const long = [
  'actors/report.',
  'actors/watch-hub/transfers.',
  'auth/every-way.',
  'cli/quoratectl/top.',
  'cli/up-members.',
  'client/arguments/two-copies.',
  'client/failover/cluster.',
  'client/recipes/locks/disposal.',
  'client/recipes/locks/exclusively.',
  'client/recipes/locks/listing.',
  'client/recipes/locks/lock-service.',
  'client/recipes/locks/outages.',
  'client/values/view.',
  'machines/raft/chart-coverage.',
  'machines/released-raft.',
  'simulation/cluster.',
  'simulation/links/',
  'simulation/variants/',
  'store/etcd-file/export.',
  'store/flipped-bits.',
  'store/journal-replay.',
  'store/large-commands.',
  'store/large-ranges.',
  'store/mvcc-model.',
  'store/range-cache.',
  'store/replica/replica-model.',
  'store/restore/import-state.',
  'store/space.',
  'store/usage/',
  'transport/etcd-api/abuse.',
  'transport/etcd-api/server.',
  'transport/client-api/request-handler.',
];

/** `--rest` leaves these out at the small size (size.ts). They repeat at length, or mostly drive other programs. */
const nightly = [
  'cli/doctor/speed.',
  'fuzz/',
  'inspector/page.',
  'inspector/served/actors-page.',
  'inspector/served/clients-page.',
  'inspector/served/keys-page.',
  'interop/auth/clients.',
  'interop/moleculer.',
  'interop/patroni.',
  'process/chaos/soak.',
  'server/own-nats/hosts.',
];

/** `npm run test:quick` runs these. They start no server. */
const quick = ['actors/', 'client/', 'common/', 'machines/', 'scenarios/', 'store/', 'tidy.'];
/** These read declaration files, which the quick build does not write. */
const needsDeclarations = ['client/recipes/locks/disposal.', 'client/arguments/two-copies.'];

/** The flags that choose a suite. `--rest` is what `--all` adds to `npm test`. */
export const suites = ['--all', '--rest', '--quick'];

/** With words, a file must have one of them in its path, and may be any file unless a suite is named. */
export function isSelected(path, suite, words, size) {
  const isIn = (list) => list.some((beginning) => path.startsWith(beginning));
  const hasWords = words.length > 0;
  if (hasWords && !words.some((word) => path.includes(word))) return false;

  const isStandard = isIn(standard) && !isIn(needsAnotherProgram) && !isIn(opensRoutes) && !isIn(long);
  if (suite === '--all') return true;
  if (suite === '--rest') return !isStandard && !(size === 'small' && isIn(nightly));
  if (suite === '--quick') return isIn(quick) && !isIn(needsDeclarations) && (hasWords || !isIn(long));
  return hasWords || isStandard;
}
