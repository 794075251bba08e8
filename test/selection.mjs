/** Which test files a command runs. Each entry is the beginning of a path below test/. */

/** `npm run test:quick` runs these, and tidy.test.ts. They start no server. */
const quick = ['actors/', 'client/', 'common/', 'machines/', 'scenarios/', 'store/'];

/** `npm test` runs these. promises.test.ts checks that they cover each guarantee and each recipe. */
const standard = [
  ...quick,
  'auth/',
  'bench/calls/',
  'cli/init/copies.',
  'cli/pod/',
  'cli/quorate-etcd/translation.',
  'cli/quoratectl/',
  'cli/restore-trial.',
  'cli/secrets.',
  'cli/up-guests.',
  'cli/up-lock.',
  'cli/up-log.',
  'cli/up-output.',
  'cli/up-plan.',
  'deploy/files.',
  'doctor/',
  'inspector/',
  'model-check/near-starts.',
  'model/',
  'promises.',
  'replica/',
  'server/',
  'simulation/frozen-member.',
  'simulation/one-seed.',
  'simulation/programs.',
  'simulation/scripted.',
  'support/',
  'transport/',
  // Real processes, on NATS and RocksDB.
  'conformance/etcd-api.',
  'conformance/store.',
  'process/faults/chaos.',
  'process/faults/kill.',
  'process/faults/minority.',
  'process/overload/order.',
  'process/syncs/',
];

/** These lie in the folders above, but both commands leave them to `npm run test:all`. */
const leftOut = [
  // They need another program, or the rights of root.
  'cli/pod/recovery.',
  'inspector/page.',
  'inspector/served/',
  'server/circumstances/',
  'server/systemd.',
  'store/engine/rocks-engine.',
  'transport/http2/h2spec.',
  // They may open routes, which have bugs in NATS 2.9.
  'server/lone-node.',
  'server/nats-server.',
  'server/own-nats/',
  'transport/nats/connection/nearest.',
  'transport/nats/renewals.',
  'transport/nats/server-pool.',
  // Each takes some seconds of CPU time, which add up to too much for a first run.
  'actors/leases/cost.',
  'actors/leases/on-time.',
  'actors/peers/stalls.',
  'actors/report.',
  'actors/requests/limits/auto-compaction.',
  'actors/requests/limits/cost.',
  'actors/requests/limits/order.',
  'actors/requests/limits/recipes.',
  'actors/requests/limits/write-order.',
  'actors/watch-hub/transfers.',
  'cli/quoratectl/top.',
  'client/arguments/every-call.',
  'client/callbacks/contract.',
  'client/recipes/entries.',
  'client/recipes/locks/exclusively.',
  'client/recipes/partitions/entries.',
  'client/recipes/partitions/unruly.',
  'client/values/view-faults.',
  'client/watch/any-order.',
  'common/overload/request-queue.',
  'doctor/true-incidents.',
  'machines/backup-schedule.',
  'machines/event-feed.',
  'machines/next-to-expire.',
  'machines/raft/chart-coverage.',
  'machines/raft/direct-steps.',
  'machines/ranges.',
  'replica/catching-up.',
  'replica/command.',
  'replica/outages.',
  'replica/reads.',
  'replica/slow-watchers.',
  'server/log/real-node.',
  'server/request-log.',
  'store/flipped-bits.',
  'store/large-commands.',
  'store/memory/estimates.',
  'store/restore/moved-state.',
  'store/salvage/',
  'store/space.',
  'transport/etcd-api/abuse.',
  'transport/etcd-api/server.',
  'transport/etcd-api/slow-streams.',
];

/** `--all` and `--rest` leave these out at the small size (size.ts). */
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
  // The simulations of whole nodes check its promises too.
  'process/edge/linearizable.',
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
  'process/nats/cuts/tapped.',
  'process/sites/',
  'server/own-nats/hosts.',
];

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

  const isStandard = isIn(standard) && !isIn(leftOut) && !needsDeclarations(path);
  const fitsSize = size !== 'small' || !isIn(nightly);
  if (suite === '--all') return fitsSize;
  if (suite === '--rest') return fitsSize && !isStandard;
  if (suite === '--quick') return isIn([...quick, 'tidy.']) && !needsDeclarations(path) && (hasWords || !isIn(leftOut));
  return hasWords || isStandard;
}
