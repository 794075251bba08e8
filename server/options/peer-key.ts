/** Reads the secret with which members authenticate each other's frames. */
import { hkdfSync } from 'node:crypto';
import { readFileSync, realpathSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Logger, NodeSettings } from '../../actors/shared/ports.js';
import { DiskError, isDiskFault } from '../../store/errors.js';
import { whyUnreadable } from '../../transport/nats/credentials/access-files.js';
import { ConfigError } from '../config/config.js';
import { quoted } from '../config/spellings.js';

const shortest = 16;

export const NEW_KEY_COMMAND = '(umask 077; openssl rand -hex 32 > peer.key)';

/** 32 bytes derived from the file's content. Without a file there is no secret, and a warning is logged. */
export function readPeerKey(file: string | undefined, settings: NodeSettings, logger: Logger): Uint8Array | null {
  if (file !== undefined) {
    const secret = readSecret(file);
    const doubt = doubtAbout(secret);
    if (doubt !== undefined) {
      const advice = `give all members an identical --peer-key-file, ideally from: ${NEW_KEY_COMMAND}`;
      logger.warn(doubt, { file, do: advice });
    }
    if (isReadableByAll(file)) {
      logger.warn('every user of this machine can read the peer key, and act as root with it', {
        file,
        do: `make the node's user its owner, and run chmod 600 ${quoted(file)}`,
      });
    }
    return peerKeyOf(secret, settings.cluster_name);
  }
  if (settings.initial_members.length !== 1) {
    logger.warn('peer traffic is not authenticated: anyone who can publish to NATS can impersonate a member', {
      do: `give every member the same --peer-key-file, for example from: ${NEW_KEY_COMMAND}`,
    });
  }
  return null;
}

/** The peer key in a file, for a program that is no member. Throws ConfigError. */
export const peerKeyIn = (file: string, cluster: string): Uint8Array => peerKeyOf(readSecret(file), cluster);

export const peerKeyOf = (secret: string, cluster: string): Uint8Array =>
  new Uint8Array(hkdfSync('sha256', new TextEncoder().encode(secret), cluster, 'quorate peer frames', 32));

/**
 * Docker and Kubernetes mount secrets with such a mode, but only into one container. A mount of Kubernetes keeps its
 * files in a folder with a name such as `..2026_01_31_12_00_00.123`, unless it has a `subPath`.
 */
const isMountedSecret = (path: string): boolean =>
  /^(\/var)?\/run\/secrets\/|\/\.\.\d{4}_[\d_.]+\//.test(path) || Boolean(process.env['KUBERNETES_SERVICE_HOST']);

function isReadableByAll(file: string): boolean {
  const canEnter = (directory: string): boolean =>
    (statSync(directory).mode & 0o001) !== 0 && (directory === dirname(directory) || canEnter(dirname(directory)));
  try {
    const path = realpathSync(file);
    const stats = statSync(path);
    return stats.isFile() && (stats.mode & 0o004) !== 0 && canEnter(dirname(path)) && !isMountedSecret(path);
  } catch {
    return false; // a pipe has no path
  }
}

function doubtAbout(secret: string): string | undefined {
  if (/-----BEGIN [\w ]*(KEY|CERTIFICATE)-----/.test(secret)) {
    return '--peer-key-file holds a TLS key or certificate; unlike in etcd, it is a secret shared by all members';
  }
  if (!/[\0\uFFFD]/.test(secret)) return undefined;
  return 'the peer key file is not UTF-8: the same text saved as UTF-8 gives a different key';
}

/**
 * Strips a byte order mark and surrounding line ends. Invalid UTF-8 is decoded as UTF-8 all the same, because members
 * of all versions must derive the same key.
 */
function readSecret(file: string): string {
  let content: string;
  try {
    content = readFileSync(file, 'utf8').trim();
  } catch (error) {
    const text = `--peer-key-file: ${whyUnreadable(file, error)}`;
    throw isDiskFault(error) ? new DiskError(text) : new ConfigError(text);
  }
  if (content.length >= shortest) return content;
  throw new ConfigError(
    `--peer-key-file: the key in ${file} is too short (${content.length} characters, minimum ${shortest}). ` +
      `Generate one with: ${NEW_KEY_COMMAND}`,
  );
}
