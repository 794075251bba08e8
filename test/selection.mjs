/** Which test files a command runs. Each entry is the beginning of a path below test/. */

/** `npm test` runs these. They need no program but Node.js and the NATS server, and check each guarantee. */
const standard = [
  // Mostly in memory.
  'actors/',
  'auth/',
  'bench/',
  'cli/pod/entry.',
  'cli/pod/volumes.',
  'cli/quorate-etcd/translation.',
  'cli/quoratectl/commands.',
  'client/',
  'common/',
  'deploy/files.',
  'doctor/',
  'inspector/chart.',
  'machines/',
  'model-check/near-starts.',
  'replica/router.',
  'scenarios/',
  'server/config.',
  'server/exit-codes.',
  'server/limits-file.',
  'server/metrics.',
  'server/peer-key.',
  'simulation/one-seed.',
  'simulation/programs.',
  'store/',
  'support/',
  'transport/',
  // Real processes, on NATS and RocksDB.
  'access/logins.',
  'conformance/etcd-api.',
  'conformance/store.',
  'examples/reporter-machine.',
  'process/faults/chaos.',
  'process/faults/kill.',
  'process/faults/minority.',
  'process/overload/order.',
  'process/syncs/',
];

/** These lie in the folders above, but are left to `npm run test:all`. */
const needsAnotherProgram = ['store/engine/rocks-engine.'];
/** The set-up may find NATS 2.9, whose routes have bugs. `.ci/run` runs these on the server that Quorate packages. */
const opensRoutes = ['transport/nats/server-pool.', 'transport/nats/connection/nearest.', 'transport/nats/renewals.'];
/** Each takes some seconds of CPU time, which add up to too much for a first run. */
const slow = [
  'actors/bounds.',
  'actors/coordination/follow.',
  'actors/coordination/hold.',
  'actors/leases/on-time.',
  'actors/peers/stalls.',
  'actors/requests/limits/',
  'auth/every-way.',
  'auth/wrong-clocks.',
  'client/arguments/',
  'client/callbacks/',
  'client/connection/causes.',
  'client/connection/slow-link.',
  'client/failover/',
  'client/history/history.',
  'client/recipes/locks/',
  'client/recipes/partitions/',
  'client/values/recipes.',
  'client/values/results-as-json.',
  'common/codec.',
  'common/overload/request-queue.',
  'common/validation.',
  'doctor/true-incidents.',
  'machines/raft/direct-steps.',
  'store/archive/',
  'store/bolt/',
  'store/etcd-file/',
  'store/key-index.',
  'store/memory/',
  'store/mvcc-recovery.',
  'store/read-budget.',
  'store/salvage/',
  'transport/client-api/large-responses.',
  'transport/client-api/request-handler.',
  'transport/client-api/watch-outlet.',
  'transport/etcd-api/abuse.',
  'transport/etcd-api/long-responses.',
  'transport/etcd-api/server.',
  'transport/etcd-api/watch-progress.',
  'transport/http2/',
  'transport/nats/bounds.',
  'transport/nats/connection/counts.',
  'transport/nats/connection/seeded.',
  'transport/nats/faults.',
  'transport/nats/node-connection.',
];
/** `npm run test:quick` leaves these out too. */
const long = [
  'actors/report.',
  'actors/watch-hub/transfers.',
  'client/arguments/two-copies.',
  'client/callbacks/',
  'client/failover/cluster.',
  'client/recipes/entries.',
  'client/recipes/locks/disposal.',
  'client/recipes/locks/exclusively.',
  'client/recipes/locks/listing.',
  'client/recipes/locks/lock-service.',
  'client/recipes/locks/outages.',
  'client/recipes/partitions/entries.',
  'client/recipes/partitions/unruly.',
  'client/values/view.',
  'machines/raft/chart-coverage.',
  'machines/released-raft.',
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
];

/** `--rest` leaves these out at the small size (size.ts). */
const nightly = [
  // They check the tests.
  'conformance/etcd.',
  'model-check/model-check.',
  'mutation/',
  'simulation/checks/',
  'simulation/faults/',
  'simulation/variants/',
  // They count what recipes cost among many clients.
  'client/recipes/entries.',
  'client/recipes/partitions/entries.',
  // They repeat at length, or mostly drive other programs.
  'cli/doctor/speed.',
  'fuzz/',
  'inspector/page.',
  'inspector/served/actors-page.',
  'inspector/served/clients-page.',
  'inspector/served/keys-page.',
  'interop/auth/clients.',
  'interop/moleculer.',
  'interop/patroni.',
  'playground/page.',
  'process/chaos/soak.',
  'process/sites/',
  'server/own-nats/hosts.',
];

/** `npm run test:quick` runs these. They start no server. */
const quick = ['actors/', 'client/', 'common/', 'machines/', 'scenarios/', 'store/', 'tidy.'];
/** These read declaration files, which the quick build does not write. */
const readsDeclarations = [
  'client/arguments/two-copies.',
  'client/recipes/locks/disposal.',
  'deploy/applications/',
  'examples/guide.',
  'examples/released.',
  'process/clients/browser.',
  'process/programs/client-package.',
  'process/programs/installed.',
  'process/programs/package-tools.',
];
export const needsDeclarations = (path) => readsDeclarations.some((beginning) => path.startsWith(beginning));

/** The flags that choose a suite. `--rest` is what `--all` adds to `npm test`. */
export const suites = ['--all', '--rest', '--quick'];

/** With words, a file must have one of them in its path, and may be any file unless a suite is named. */
export function isSelected(path, suite, words, size) {
  const isIn = (list) => list.some((beginning) => path.startsWith(beginning));
  const hasWords = words.length > 0;
  if (hasWords && !words.some((word) => path.includes(word))) return false;

  const isStandard = isIn(standard) && ![needsAnotherProgram, opensRoutes, slow, long].some(isIn);
  if (suite === '--all') return true;
  if (suite === '--rest') return !isStandard && !(size === 'small' && isIn(nightly));
  if (suite === '--quick') return isIn(quick) && !needsDeclarations(path) && (hasWords || !isIn(long));
  return hasWords || isStandard;
}
