/** Reads a listener's certificate, key, CAs and CRL, reloads them on change, and checks client certificates. */
import { constants, X509Certificate } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { createSecureContext, type DetailedPeerCertificate } from 'node:tls';
import type { Logger } from '../../actors/shared/ports.js';
import type { ClientCheck, RenewTls, ServerTls } from '../../transport/http2/tls-server.js';
import { pemOf, whyUnreadable } from '../../transport/nats/credentials/access-files.js';
import { CERTIFICATE, certificatesOf, parsedCertificate } from '../../transport/nats/dial/certificates.js';
import { ConfigError } from '../config/config.js';
import { every, realClock } from '../system/clock.js';
import { errorText } from '../errors/error-text.js';
import { onReload } from '../system/reload.js';
import { protocolSettings, type TlsProtocol } from './protocol.js';
import { certificateId, revokedIn } from './revocation.js';

interface TlsSettings {
  readonly certFile: string;
  readonly keyFile: string;
  readonly caFile: string | undefined;
  readonly crlFile?: string | undefined;
  /** The flags that error messages name. The default is CLIENT_FLAGS. */
  readonly flags?: FlagNames;
  readonly protocol?: TlsProtocol;
  readonly allowed?: AllowedNames;
}

export interface ListenerTls {
  readonly settings: TlsSettings;
  readonly cert: Buffer;
  readonly key: Buffer;
  /** The CA of the required client certificates; null: clients need none. */
  readonly clientCa: Buffer | null;
  readonly revoked: readonly string[];
}

type FlagNames = readonly [cert: string, key: string, ca: string];
const CLIENT_FLAGS: FlagNames = ['cert-file', 'key-file', 'trusted-ca-file'];

/** Throws a ConfigError that names the file that is wrong. */
export function readTlsFiles(settings: TlsSettings): ListenerTls {
  const { certFile, keyFile, caFile, crlFile } = settings;
  const [certFlag, keyFlag, caFlag] = settings.flags ?? CLIENT_FLAGS;
  const cert = readPem(certFlag, certFile, (pem) => createSecureContext({ cert: pem }));
  const key = readPem(keyFlag, keyFile, (pem) => createSecureContext({ key: pem }));
  const clientCa = caFile === undefined ? null : readPem(caFlag, caFile, (pem) => void checkCa(pem));
  try {
    createSecureContext({ cert, key });
  } catch (error) {
    throw new ConfigError(`--${keyFlag}: "${keyFile}" does not match --${certFlag} "${certFile}": ${errorText(error)}`);
  }
  return { settings, cert, key, clientCa, revoked: crlFile === undefined ? [] : readRevoked(crlFile) };
}

function readBytes(flag: string, file: string): Buffer {
  try {
    return readFileSync(file);
  } catch (error) {
    throw new ConfigError(`--${flag}: ${whyUnreadable(file, error)}`);
  }
}

function readRevoked(file: string): readonly string[] {
  const bytes = readBytes('client-crl-file', file);
  try {
    return revokedIn(bytes);
  } catch (error) {
    throw new ConfigError(`--client-crl-file: "${file}" is not a revocation list in DER or PEM: ${errorText(error)}`);
  }
}

function readPem(flag: string, file: string, check: (pem: Buffer) => void): Buffer {
  const pem = Buffer.from(pemOf(readBytes(flag, file)));
  try {
    check(pem);
  } catch (error) {
    throw new ConfigError(`--${flag}: "${file}" is not a usable PEM file: ${errorText(error)}`);
  }
  return pem;
}

/** Node.js accepts a file without any certificate, and would then reject every client. */
function checkCa(pem: Buffer): void {
  if (parsedCertificate(pem.toString()) === undefined) throw new Error('no certificate found');
}

export function tlsOptions({ settings, cert, key, clientCa, revoked }: ListenerTls): ServerTls {
  const checkClient = clientCheck(revoked, certificatesIn(clientCa), settings.allowed ?? {});
  return {
    cert,
    key,
    ...(clientCa === null ? {} : { ca: asTrustAnchors(clientCa), requestCert: true, rejectUnauthorized: true }),
    ...(settings.protocol && protocolSettings(settings.protocol)),
    // [safety] A resumed session has no chain to check.
    ...(checkClient && { checkClient, secureOptions: constants.SSL_OP_NO_TICKET }),
  };
}

/** What `openssl x509 -addtrust clientAuth` appends to a certificate. */
const TRUSTED_FOR_CLIENTS = Buffer.from('300c300a06082b06010505070302', 'hex');

/**
 * OpenSSL trusts an intermediate authority without its root only if it is marked so. Node's TLS server does not pass
 * `allowPartialTrustChain` on, which would do the same. [safety] OpenSSL does not check the dates of a marked
 * certificate, so only a certificate that is valid now gets the mark.
 */
const asTrustAnchors = (pem: Buffer): string =>
  pem.toString().replace(CERTIFICATE, (block) => {
    const certificate = parsedCertificate(block);
    if (certificate === undefined || certificate.subject === certificate.issuer) return block;
    if (countPast(datesOf(certificate)) !== 1) return block;
    const base64 = Buffer.concat([certificate.raw, TRUSTED_FOR_CLIENTS]).toString('base64');
    const lines = base64.replace(/.{1,64}/g, '$&\n');
    return `-----BEGIN TRUSTED CERTIFICATE-----\n${lines}-----END TRUSTED CERTIFICATE-----`;
  });

const datesOf = ({ validFrom, validTo }: X509Certificate): number[] => [Date.parse(validFrom), Date.parse(validTo)];

const countPast = (dates: readonly number[]): number => dates.filter((date) => date <= realClock.wall_ms()).length;

const certificatesIn = (pem: Buffer | null): readonly X509Certificate[] => certificatesOf(pem?.toString() ?? '');

const authorityDates = ({ clientCa }: ListenerTls): readonly number[] => certificatesIn(clientCa).flatMap(datesOf);

export const TLS_CHECK_MS = 1_000;

/** Checks the files for changes once a second, and at SIGHUP. */
export function keepTlsCurrent(first: ListenerTls, renew: RenewTls, logger: Logger): void {
  const check = followTlsFiles(first, renew, logger);
  onReload(() => void check());
  every(TLS_CHECK_MS, check);
}

/** Returns a function that calls `renew` if the files have changed, or an authority has become valid or expired. */
function followTlsFiles(first: ListenerTls, renew: RenewTls, logger: Logger) {
  const readChanged = changeReader(first.settings, logger);
  let tls = first;
  let dates = authorityDates(tls);
  let past = countPast(dates);
  return async (): Promise<void> => {
    const read = await readChanged();
    if (read !== undefined && JSON.stringify(read) !== JSON.stringify(tls)) {
      dates = authorityDates(read);
      tls = read;
      logger.info('TLS certificates reloaded', {
        certificate: tls.settings.certFile,
        expires: parsedCertificate(tls.cert.toString())?.validTo,
      });
    } else if (countPast(dates) === past) return;
    past = countPast(dates);
    renew(tlsOptions(tls));
  };
}

/**
 * Returns a function that reads the files if they have changed. It compares content, so it does not matter whether a
 * file was overwritten, or it or a link above it replaced.
 */
function changeReader(files: TlsSettings, logger: Logger): () => Promise<ListenerTls | undefined> {
  // A pipe, as of `<(command)`, can be read only once.
  const paths = [files.certFile, files.keyFile, files.caFile, files.crlFile].filter((path) => path !== undefined);
  const isPipe = (path: string): boolean => statSync(path, { throwIfNoEntry: false })?.isFile() === false;
  if (paths.some(isPipe)) return () => Promise.resolve(undefined);
  let seen = '';
  let failures = 0;
  return async () => {
    const content = (await Promise.all(paths.map((path) => readFile(path, 'latin1').catch(String)))).join();
    if (content !== seen) failures = 0;
    else if (failures === 0) return undefined;
    seen = content;
    try {
      const tls = readTlsFiles(files);
      failures = 0;
      return tls;
    } catch (error) {
      failures++;
      // A certificate and its key are replaced one after the other, so one failure is expected.
      if (failures === 2) logger.warn('TLS reload failed; keeping the previous certificates', { reason: error });
      return undefined;
    }
  };
}

/** An undefined list allows any name. */
interface AllowedNames {
  readonly commonNames?: readonly string[] | undefined;
  readonly hosts?: readonly string[] | undefined;
}

/**
 * Refuses clients whose certificates a trusted authority has signed, but which are revoked or have other names.
 * Undefined if there is nothing to check.
 */
function clientCheck(
  revoked: readonly string[],
  authorities: readonly X509Certificate[],
  { commonNames, hosts }: AllowedNames,
): ClientCheck | undefined {
  if (revoked.length === 0 && commonNames === undefined && hosts === undefined) return undefined;
  const ids = new Set(revoked);
  return (certificate) => {
    const chain = chainOf(certificate);
    if (ids.size > 0 && !leadsToOneOf(chain, authorities)) return 'its chain does not lead to a trusted CA';
    if (chain.some(({ raw }) => ids.has(certificateId(raw)))) return 'it is revoked';
    if (commonNames?.some((name) => name === certificate.subject.CN) === false) return 'its common name is not allowed';
    if (hosts !== undefined && !namesOneOf(new X509Certificate(certificate.raw), hosts))
      return 'it is not valid for any allowed host';
    return null;
  };
}

/** A root is its own issuer, so the Set ends the loop there. */
function chainOf(certificate: DetailedPeerCertificate): X509Certificate[] {
  const chain = new Set([certificate]);
  for (const { issuerCertificate } of chain) if (issuerCertificate) chain.add(issuerCertificate);
  return [...chain].map(({ raw }) => new X509Certificate(raw));
}

/** [safety] Node.js links a chain by names alone, so a look-alike could take the place of a revoked authority. */
function leadsToOneOf([first, ...rest]: readonly X509Certificate[], authorities: readonly X509Certificate[]): boolean {
  const hasSigned = ({ publicKey }: X509Certificate): boolean => first?.verify(publicKey) === true;
  if (authorities.some((each) => first?.raw.equals(each.raw) || hasSigned(each))) return true;
  return rest[0] !== undefined && hasSigned(rest[0]) && leadsToOneOf(rest, authorities);
}

/** As in etcd, only the alternative names count. */
const namesOneOf = (certificate: X509Certificate, hosts: readonly string[]): boolean =>
  hosts
    .map((host) => host.replace(/^\[|[\].]$/g, ''))
    .some((host) =>
      isIP(host)
        ? certificate.checkIP(host)
        : certificate.checkHost(host, { subject: 'never', partialWildcards: false }),
    );
