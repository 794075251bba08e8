/** The flags of `quorate test-server`. */
import { isLoopback, isUnspecified } from '../../common/base/hosts.js';
import { ConfigError, type Given, type Options, resolveOptions, type Values } from '../../server/config/config.js';
import { host, wholeNumber, yesOrNo } from '../../server/config/flag-types.js';
import { MEMBERS_MAX } from '../testing/memory-cluster.js';
import { SEED_MAX } from '../testing/seed.js';

const port = wholeNumber(0, 65_535);

export const testServerOptions = {
  port: { help: 'Port of the etcd API; 0 picks a free port', kind: port, preset: 0 },
  'control-port': { help: 'Port of the API that controls time and faults; 0 picks a free port', kind: port, preset: 0 },
  members: { help: 'Number of members', kind: wholeNumber(1, MEMBERS_MAX), preset: 3 },
  seed: { help: 'Random seed (default: QUORATE_TEST_SEED, or a new one)', kind: wholeNumber(0, SEED_MAX) },
  'stop-with-stdin': {
    help: 'Exit when standard input closes, so as not to outlive the test',
    kind: yesOrNo,
    preset: false,
  },
  host: { help: 'Address to listen on', kind: host, preset: '127.0.0.1' },
  'advertise-host': { help: 'Host in the URLs given to clients (default: --host)', kind: host },
  'insecure-listen': {
    help: 'Allow a non-loopback --host; any client can read, write and control the server',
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
      `--host: ${values.host} is not a loopback address, and a test server has no TLS or passwords. ` +
        'Use 127.0.0.1, or add --insecure-listen on an isolated network',
    );
  }
  const advertised = values['advertise-host'] ?? values.host;
  if (isUnspecified(advertised)) {
    throw new ConfigError(
      `--advertise-host: clients cannot connect to ${advertised}: set it to the host name they should use`,
    );
  }
  return { ...values, 'advertise-host': advertised };
}
