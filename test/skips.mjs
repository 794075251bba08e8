/** The skips that `.ci/run` accepts. Any other means that something is not installed, and would hide tests. */
import { stripVTControlCharacters } from 'node:util';

/** Each is the beginning of a test file's path, and the beginning of the reason that the test gives. */
const listed = [
  // Debian 12 has etcd 3.4. Quorate itself runs every case.
  ['conformance/etcd.test', 'since 3.'],
  // Debian 12 has NATS 2.9.10. The part all runs these on the packaged server.
  ['deploy/production.test', 'needs NATS 2.9.17'],
  ['examples/partitions.test', 'a subject transform needs NATS 2.10'],
  // They are a later step of the same run.
  ['process/programs/', 'run by npm run test:install'],
  ['interop/nats/asyncapi-parser.', 'run by npm run test:install'],
  ['examples/tracing.', 'run by npm run test:install'],
  // Only root can run these, and not in every container.
  ['process/faults/disk-full.test', 'mounting a small file system is not permitted'],
  ['process/edge/disk-full.test', 'mounting a small file system is not permitted'],
  ['cli/doctor/space.test', 'mounting a small file system is not permitted'],
  ['server/circumstances/other-user.test', 'needs root'],
  // The nightly workflow runs these sweeps where nothing is lacking.
  ['process/disk/', 'needs Linux and cc'],
  ['process/disk/', 'no loop devices'],
  ['process/disk/', 'no program for the file system'],
  // Many containers have none.
  ['process/programs/as-installed.test', 'no IPv6'],
  // It takes Linux, iproute2 and the permission to make them.
  ['server/own-nats/hosts.test', 'no network namespaces'],
  ['deploy/production.test', 'no network namespaces'],
  ['cli/pod/recovery.test', 'no network namespaces'],
  // It takes root, and a container that permits namespaces and TUN devices.
  ['process/sites/', 'no sites'],
  // Its processes need their CPU time when a packet is due.
  ['process/sites/', 'the machine is overloaded'],
  // test/size.ts gives this reason only at the small size.
  ['', 'left to the nightly run'],
  // A download of the sources has no history.
  ['', 'not a clone'],
];

/** The skipped tests and suites in a file's report. Node's totals leave skipped suites out. */
export const skipsOf = (report) => stripVTControlCharacters(report).match(/(?<=^\s*﹣ ).*/gm) ?? [];

export function unlistedSkips(path, skips) {
  const reasons = listed.filter(([file]) => path.startsWith(file)).map(([, reason]) => reason);
  return skips.filter((line) => !reasons.some((reason) => line.includes(` # ${reason}`)));
}
