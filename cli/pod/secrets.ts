/**
 * Fills the Secrets that the chart leaves empty. A template could keep a generated value only by querying Kubernetes,
 * which `helm template`, Argo CD and a plain manifest do not do.
 */
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import type { Given } from '../../server/config/config.js';
import { peerKeyIn } from '../../server/options/peer-key.js';
import { writeTransient } from '../../server/own-nats/files.js';
import { Secrets } from '../../server/own-nats/secrets.js';
import { type Certificates, portCertificates } from '../../server/tls/certificate.js';
import { replaceFileAt } from '../../store/engine/file-disk.js';
import { ignoreMissing } from '../../store/engine/ignore-missing.js';
import type { Entries, Stored } from './kubernetes.js';
import type { PodValues } from './options.js';
import { StartBlocked } from './retry.js';
import type { Pod } from './stateful-set.js';

export const PEER_KEY = 'peer.key';
export const NATS_PASSWORD = 'nats-password';
export const AUTHORITY = 'ca.crt';
const COPY_OF = 'copy-of';
const draw = (): string => randomBytes(32).toString('hex');

/** The secrets that a pod's node runs with. A field is undefined if the operator provides that secret. */
export interface Credentials {
  readonly key: string | undefined;
  readonly natsPassword: string | undefined;
  /** Of the port for NATS clients. Their authority is derived from the peer key. */
  readonly certificates?: Certificates | undefined;
}

export async function credentialsOf(pod: Pod, values: PodValues, keyFile: string): Promise<Credentials> {
  const key = values['peer-key-file'] === undefined ? readFileSync(keyFile, 'utf8') : undefined;
  if (values['listen-nats-urls'] === undefined) return { key, natsPassword: undefined };
  const cluster = values['cluster-name'];
  const { appPassword, portAuthoritySeed } = new Secrets(peerKeyIn(keyFile, cluster), keyFile, cluster);
  const hasCertificate = values['cert-file'] !== undefined || values['auto-tls'];
  const certificates = hasCertificate ? undefined : await portCertificates(portAuthoritySeed, hostsOf(pod));
  return { key, natsPassword: appPassword, certificates };
}

/** The names under which clients reach the pod: through either Service, directly, or by `kubectl port-forward`. */
function hostsOf({ name, set, namespace }: Pod): readonly string[] {
  const domains = ['', `.${namespace}`, `.${namespace}.svc`, `.${namespace}.svc.cluster.local`];
  const hosts = [`${set}-client`, set, `${name}.${set}`].flatMap((host) => domains.map((domain) => host + domain));
  return [...hosts, 'localhost', '127.0.0.1'];
}

/** Writes the certificate of a `tls://` port that was given none, and returns the flags that name it. */
export function certificateFlags({ directory }: Pod, values: PodValues, { certificates }: Credentials): Given['flags'] {
  if (certificates === undefined || !/^tls/i.test(values['listen-nats-urls'] ?? '')) return {};
  const files = { 'cert-file': `${directory}.tls.crt`, 'key-file': `${directory}.tls.key` };
  writeTransient(files['cert-file'], certificates.cert);
  writeTransient(files['key-file'], certificates.key);
  return files;
}

/**
 * Makes sure that `file`, on the volume, has a peer key. Returns whether the Secret has the same key.
 * [safety] A member never replaces the key on its volume, and a joining pod never puts a key into the Secret.
 */
export async function settlePeerKey(pod: Pod, file: string, role: 'member' | 'founder' | 'joiner'): Promise<boolean> {
  const own = await readFile(file, 'utf8').catch(ignoreMissing);
  const { [PEER_KEY]: shared } = await pod.kubernetes.peerKey.update((found) =>
    found[PEER_KEY] || role === 'joiner' ? {} : { [PEER_KEY]: own || draw() },
  );
  if (!shared) {
    throw new StartBlocked(
      `the Secret ${pod.set}-peer-key is empty. An empty pod will not generate a new key or create a second cluster`,
      `start a member that has its volume, which refills the Secret, or see "Restore a backup" in the chart's README`,
    );
  }
  if (role === 'member' && own) return own === shared;
  if (shared !== own) await replaceFileAt(file, shared);
  return true;
}

/** Replaces the key that came with the copy of a cluster. All pods of the copy get the same new key. */
export async function drawKeyForCopy(secret: Stored, file: string, original: string): Promise<void> {
  const { [PEER_KEY]: key = '' } = await secret.update((found) =>
    found[COPY_OF] === original ? {} : { [PEER_KEY]: draw(), [COPY_OF]: original },
  );
  await replaceFileAt(file, key);
}

export const fetchPasswords = (secret: Stored, users: readonly string[]): Promise<Entries> =>
  secret.update((found) => Object.fromEntries(users.map((user) => [user, found[user] || draw()])));
