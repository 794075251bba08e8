/** What a node's report says about its machine: the disk's space, its certificates, and its open listeners. */
import { statfs } from 'node:fs/promises';
import type { HostFacts } from '../../actors/shared/ports.js';
import { type EtcdApiListener, openToOthers } from '../options/listeners.js';
import { CertificateFiles, type CertificateFlags } from '../tls/certificate-files.js';
import { timeLeft_ms } from '../tls/time-left.js';
import { profiler } from './profiler.js';

/** A node's own NATS server always asks for a password, so only the etcd API can be open. */
export const hostFacts = (
  directory: string,
  files: CertificateFlags,
  listeners: readonly EtcdApiListener[],
): HostFacts => ({
  open_listeners: openToOthers(listeners),
  profiler,
  diskSpace: () =>
    statfs(directory).then(
      ({ bavail, blocks, bsize }) => ({ free_bytes: bavail * bsize, total_bytes: blocks * bsize }),
      () => undefined,
    ),
  certificates: async () => {
    const found = await new CertificateFiles(files).read();
    return found.map((each) => {
      const { flag, file, lifetime_ms } = each;
      return { flag, file, left_ms: timeLeft_ms(each), lifetime_ms };
    });
  },
});
