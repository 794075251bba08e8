/** Reads the secret with which members authenticate each other's frames. */
import { hkdfSync, X509Certificate } from 'node:crypto';
import { readFileSync, realpathSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Logger, NodeSettings } from '../../actors/shared/ports.js';
import { DiskError, isDiskFault } from '../../store/errors.js';
import { whyUnreadable } from '../../transport/nats/credentials/access-files.js';
import { contentIn } from '../../transport/nats/credentials/given-content.js';
import { ConfigError } from '../config/config.js';
import { quoted } from '../config/spellings.js';
import { closeToOthers } from './private-directory.js';

const shortest = 16;

export const NEW_KEY_COMMAND = '(umask 077; openssl rand -hex 32 > peer.key)';

interface KeyValues {
  readonly 'peer-key-file': string | undefined;
  readonly 'insecure-peer-key': boolean;
}

/** 32 bytes derived from the file's content. Without a file there is no secret, and a warning is logged. */
export function readPeerKey(values: KeyValues, settings: NodeSettings, logger: Logger): Uint8Array | null {
  const file = values['peer-key-file'];
  if (file !== undefined) {
    const secret = readSecret(file);
    if (!values['insecure-peer-key']) requirePrivate(file, secret, logger);
    const doubt = doubtAbout(secret);
    if (doubt !== undefined) {
      const advice = `give all members an identical --peer-key-file, ideally from: ${NEW_KEY_COMMAND}`;
      logger.warn(doubt, { file, do: advice });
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

/** [safety] Whoever knows the key can act as root. Throws ConfigError. */
function requirePrivate(file: string, secret: string, logger: Logger): void {
  const refusal = (problem: string, advice: string) =>
    new ConfigError(`--peer-key-file: ${problem}. ${advice}. To start with this key anyway, add --insecure-peer-key`);
  if (isPublic(secret, file)) {
    const problem = `${file} holds a certificate, a public key or only zeros, and so no secret`;
    throw refusal(problem, `Give all members the same new key, from: ${NEW_KEY_COMMAND}`);
  }
  if (!isOpenToAll(file)) return;
  // A file that does not look like a generated key may be one that other programs need.
  if (GENERATED.test(secret) && closeToOthers(file) === null) {
    const advice = 'if you do not trust every user of this machine, replace the key';
    return logger.warn('other users could read the peer key, so its file was made private', { file, do: advice });
  }
  const problem = `every user of this machine can read or change ${file}, and act as root with it`;
  throw refusal(problem, `Make the node's user its owner, and run: chmod 600 ${quoted(file)}`);
}

/** 32 bytes or more, in hex or base64. */
const GENERATED = /^[\w+/=-]{43,}$/;
/** A block of PEM; a public key of SSH, age or NATS; a file that a power cut has zeroed. */
const PUBLIC = /----\s?BEGIN |\b(ssh|ecdsa)-\S+ AAAA|^age1\w{58}$|^[UAON][A-D][A-Z2-7]{54}$|^\0+$/;

function isPublic(secret: string, file: string): boolean {
  const text = contentIn(secret) ?? secret;
  if (/PRIVATE KEY|NKEY SEED|STATIC KEY|^SU[A-Z2-7]{56}$/im.test(text)) return false;
  return PUBLIC.test(text) || (secret.includes('\uFFFD') && isBinaryCertificate(file));
}

function isBinaryCertificate(file: string): boolean {
  try {
    return statSync(file).isFile() && new X509Certificate(readFileSync(file)).raw.length > 0;
  } catch {
    return false;
  }
}

/**
 * Docker and Kubernetes mount secrets with such a mode, but only into one container. A mount of Kubernetes keeps its
 * files in a folder with a name such as `..2026_01_31_12_00_00.123`, unless it has a `subPath`.
 */
const isMountedSecret = (path: string): boolean =>
  /^(\/var)?\/run\/secrets\/|\/\.\.\d{4}_[\d_.]+\//.test(path) || Boolean(process.env['KUBERNETES_SERVICE_HOST']);

function isOpenToAll(file: string): boolean {
  const canEnter = (directory: string): boolean =>
    (statSync(directory).mode & 0o001) !== 0 && (directory === dirname(directory) || canEnter(dirname(directory)));
  try {
    const path = realpathSync(file);
    const stats = statSync(path);
    return stats.isFile() && (stats.mode & 0o006) !== 0 && canEnter(dirname(path)) && !isMountedSecret(path);
  } catch {
    return false; // a pipe has no path
  }
}

function doubtAbout(secret: string): string | undefined {
  if (/-----BEGIN [\w ]*PRIVATE KEY-----/.test(secret)) {
    return '--peer-key-file holds a TLS key; unlike in etcd, it is a secret shared by all members';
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
