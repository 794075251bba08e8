/**
 * Fills the Secrets that the chart leaves empty. A template could keep what it draws only by looking at the cluster,
 * which `helm template`, Argo CD and a plain manifest do not.
 */
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { peerKeyIn } from '../../server/options/peer-key.js';
import { writePrivate } from '../../server/own-nats/files.js';
import { Secrets } from '../../server/own-nats/secrets.js';
import type { Entries, Stored } from './kubernetes.js';

const PEER_KEY = 'peer.key';
const draw = (): string => randomBytes(32).toString('hex');

/** The copy in `file`, on the volume, serves while the API server is down, and refills an emptied Secret. */
export async function fetchPeerKey(secret: Stored, file: string): Promise<void> {
  const kept = existsSync(file) ? readFileSync(file, 'utf8') : undefined;
  const { [PEER_KEY]: key = '' } = await secret.update((found) => ({ [PEER_KEY]: found[PEER_KEY] || kept || draw() }));
  if (key !== kept) writePrivate(file, key, true);
}

export async function publishNatsPassword(secret: Stored, keyFile: string, cluster: string): Promise<void> {
  const { appPassword } = new Secrets(peerKeyIn(keyFile, cluster), keyFile, cluster);
  await secret.update(() => ({ 'nats-password': appPassword }));
}

export const fetchPasswords = (secret: Stored, users: readonly string[]): Promise<Entries> =>
  secret.update((found) => Object.fromEntries(users.map((user) => [user, found[user] || draw()])));
