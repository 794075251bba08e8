/** `--auto-tls`: a self-signed certificate for a node's clients, kept where etcd keeps its own. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { join, resolve } from 'node:path';
import { realClock } from '../system/clock.js';
import { errorText } from '../errors/error-text.js';
import { listenUrls } from '../options/listeners.js';
import { hasTls, listenAddressOf, socketPathOf } from '../listening/listen.js';
import { ConfigError } from '../config/config.js';
import { defaultDirectory } from '../options/data-directory.js';
import { nodeSettings, type ServeValues } from '../options/node-options.js';
import { explainOwner } from '../options/file-owners.js';
import { unlessUnreadable } from '../../store/engine/unreadable.js';
import { replaceFileAt } from '../../store/engine/file-disk.js';
import { isUnspecified } from '../../common/base/hosts.js';
import { selfSignedCertificate } from '../tls/certificate.js';

const DAY_MS = 86_400_000;
const RENEWED_BEFORE_MS = 30 * DAY_MS;

/** Fills in `--cert-file` and `--key-file`, unless they are given. Throws ConfigError. */
export async function withAutoTls(values: ServeValues): Promise<ServeValues> {
  if (!values['auto-tls'] || (values['cert-file'] ?? values['key-file']) !== undefined) return values;
  const urls = [...listenUrls(values), values['listen-nats-urls']?.replace(/^tls/i, 'https') ?? ''].filter(hasTls);
  if (urls.length === 0) {
    throw new ConfigError('--auto-tls has no effect without TLS: use an https:// URL in --listen-client-urls');
  }
  const named = [...urls, ...(values['advertise-client-urls'] ?? [])]
    .filter((url) => socketPathOf(url) === undefined)
    .map((url) => listenAddressOf(url).host);
  const hosts = [...new Set(['localhost', '127.0.0.1', ...named])].filter((host) => !isUnspecified(host));
  const data = resolve(values['data-dir'] ?? defaultDirectory(nodeSettings(values).name));
  const directory = join(data, 'fixtures', 'client');
  const certFile = join(directory, 'cert.pem');
  const keyFile = join(directory, 'key.pem');
  if (!unlessUnreadable(() => isUsable(certFile, keyFile, hosts))) {
    const end = new Date(realClock.wall_ms() + values['self-signed-cert-validity'] * 365 * DAY_MS);
    const { cert, key } = await selfSignedCertificate(hosts, end);
    try {
      await replaceFileAt(keyFile, key);
      await replaceFileAt(certFile, cert);
    } catch (error) {
      const text = `--auto-tls: cannot write the certificate: ${errorText(error)}`;
      throw explainOwner(new ConfigError(text, { cause: error }), data);
    }
  }
  return { ...values, 'cert-file': certFile, 'key-file': keyFile };
}

/** Clients may have been told to trust the certificate, so it is kept for as long as it is usable. */
function isUsable(certFile: string, keyFile: string, hosts: readonly string[]): boolean {
  const certificate = new X509Certificate(readFileSync(certFile));
  return (
    certificate.checkPrivateKey(createPrivateKey(readFileSync(keyFile))) &&
    Date.parse(certificate.validTo) - realClock.wall_ms() > RENEWED_BEFORE_MS &&
    hosts.every((host) => (isIP(host) ? certificate.checkIP(host) : certificate.checkHost(host)))
  );
}
