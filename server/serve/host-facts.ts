/** What a node's report says about its machine: the disk's space, its certificates, and its open listeners. */
import { X509Certificate } from 'node:crypto';
import { readFile, stat, statfs } from 'node:fs/promises';
import type { HostFacts } from '../../actors/shared/ports.js';
import { pemOf, readPathOrContent } from '../../transport/nats/access-files.js';
import { isContent } from '../../transport/nats/given-content.js';
import { realClock } from '../process/clock.js';
import { type EtcdApiListener, openToOthers } from '../options/listeners.js';
import { CERTIFICATE } from '../tls/tls-files.js';
import type { ServeValues } from '../options/node-options.js';

const PRESENTED = ['cert-file', 'peer-cert-file', 'cert'] as const;
const TRUSTED = ['trusted-ca-file', 'peer-trusted-ca-file', 'cacert'] as const;

type CertificateFlag = (typeof PRESENTED | typeof TRUSTED)[number];

/** A node's own NATS server always asks for a password, so only the etcd API can be open. */
export const hostFacts = (
  directory: string,
  files: Partial<Pick<ServeValues, CertificateFlag>>,
  listeners: readonly EtcdApiListener[],
): HostFacts => ({
  open_listeners: openToOthers(listeners),
  diskSpace: () =>
    statfs(directory).then(
      ({ bavail, blocks, bsize }) => ({ free_bytes: bavail * bsize, total_bytes: blocks * bsize }),
      () => undefined,
    ),
  certificates: async () => {
    const found = await Promise.all([
      // A chain ends with its first certificate to end. A CA file may keep an old authority beside its successor.
      ...PRESENTED.map((flag) => certificateOf(flag, files[flag], Math.min)),
      ...TRUSTED.map((flag) => certificateOf(flag, files[flag], Math.max)),
    ]);
    return found.flat();
  },
});

async function certificateOf(flag: string, file: string | undefined, choose: typeof Math.min) {
  if (file === undefined) return [];
  // The file may be in the middle of being replaced.
  const ends = await endsIn(file).catch(() => []);
  return ends.length === 0
    ? []
    : [{ flag, file: isContent(file) ? '(given as content)' : file, left_ms: choose(...ends) - realClock.wall_ms() }];
}

async function endsIn(file: string): Promise<readonly number[]> {
  // A pipe can be read only once.
  if (!isContent(file) && !(await stat(file)).isFile()) return [];
  const blocks = pemOf(isContent(file) ? readPathOrContent(file) : await readFile(file)).match(CERTIFICATE) ?? [];
  return blocks.map((block) => Date.parse(new X509Certificate(block).validTo));
}
