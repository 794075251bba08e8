/** The flags of `quorate test-server`. */
import { isLoopback, isUnspecified } from '../../common/base/hosts.js';
import { ConfigError, type Given, type Options, resolveOptions, type Values } from '../../server/config/config.js';
import { host, wholeNumber, yesOrNo } from '../../server/config/flag-types.js';
import { MEMBERS_MAX } from '../testing/memory-cluster.js';
import { SEED_MAX } from '../testing/seed.js';

const port = wholeNumber(0, 65_535);

export const testServerOptions = {
  port: { help: 'port of the etcd API; 0: any', kind: port, preset: 0 },
  'control-port': { help: 'port of the requests that move the time and order faults; 0: any', kind: port, preset: 0 },
  members: { help: 'how many members the cluster has', kind: wholeNumber(1, MEMBERS_MAX), preset: 3 },
  seed: {
    help: "seed of the cluster's choices (default: QUORATE_TEST_SEED, or random)",
    kind: wholeNumber(0, SEED_MAX),
  },
  'stop-with-stdin': {
    help: 'stop when standard input ends, as a pipe does with the test process',
    kind: yesOrNo,
    preset: false,
  },
  host: { help: 'where to listen', kind: host, preset: '127.0.0.1' },
  'advertise-host': { help: 'the host in the URLs that clients are given (default: --host)', kind: host },
  'insecure-listen': {
    help: 'allow a --host that other machines reach; any client can read, write and control the server',
    kind: yesOrNo,
    preset: false,
  },
} satisfies Options;

export type TestServerValues = Values<typeof testServerOptions> & { readonly 'advertise-host': string };

/** Throws a ConfigError that says what would be right. */
export function readOptions(given: Given): TestServerValues {
  const values = resolveOptions(testServerOptions, given);
  if (!isLoopback(values.host) && !values['insecure-listen']) {
    throw new ConfigError(
      `--host: ${values.host} is not on loopback, and a test server has neither TLS nor passwords. ` +
        'Give 127.0.0.1, or --insecure-listen on a network of its own',
    );
  }
  const advertised = values['advertise-host'] ?? values.host;
  if (isUnspecified(advertised)) {
    throw new ConfigError(
      `--advertise-host: no client can dial ${advertised}: give the name by which clients reach this server`,
    );
  }
  return { ...values, 'advertise-host': advertised };
}
