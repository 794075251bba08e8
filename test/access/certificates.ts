/**
 * Certificates for tests, made in this process: an authority, and what it signs. X.509 needs little DER, and a fresh
 * machine has neither openssl nor fixtures that will not expire.
 */
import { generateKeyPairSync, hash, type KeyObject, randomBytes, sign, X509Certificate } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';

export interface Certified {
  /** PEM. */
  readonly certificate: string;
  readonly key: string;
}

export interface Authority extends Certified {
  /** `hosts`: names and IPv4 addresses that a server's certificate is good for; none for a client's. */
  issue(name: string, hosts: readonly string[], years?: number, usage?: 'servers only'): Certified;
  /** An intermediate authority, valid for so many years from now. */
  delegate(name: string, years?: number): Authority;
  /** A revocation list in DER, whose next update is overdue. */
  revoke(...revoked: readonly Certified[]): Uint8Array;
}

interface Issuer {
  readonly name: string;
  readonly key: KeyObject;
}

export function newAuthority(name: string, parent?: Issuer, years?: number): Authority {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const issuer = { name, key: privateKey };
  return {
    certificate: certificate(name, publicKey, parent ?? issuer, [basicConstraints(true), MAY_SIGN], years),
    delegate: (subject, itsYears) => newAuthority(subject, issuer, itsYears),
    key: pemOf(privateKey),
    revoke: (...revoked) => revocationList(issuer, revoked),
    issue: (subject, hosts, itsYears, usage) => {
      const pair = generateKeyPairSync('ec', { namedCurve: 'P-256' });
      const extensions = [basicConstraints(false), ...(hosts.length === 0 ? [] : [alternativeNames(hosts)])];
      if (usage !== undefined) extensions.push(sequence(EXTENDED_KEY_USAGE, octets(sequence(SERVER_AUTH))));
      return {
        certificate: certificate(subject, pair.publicKey, issuer, extensions, itsYears),
        key: pemOf(pair.privateKey),
      };
    },
  };
}

/** Writes ca.crt, and NAME.crt and NAME.key for each name. */
export function writeCertificates(
  directory: string,
  authority: Authority,
  names: readonly string[],
  hosts: readonly string[],
): void {
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, 'ca.crt'), authority.certificate);
  for (const name of names) {
    const { certificate, key } = authority.issue(name, hosts);
    writeFileSync(join(directory, `${name}.crt`), certificate);
    writeFileSync(join(directory, `${name}.key`), key);
  }
}

const pemOf = (key: KeyObject): string => key.export({ type: 'pkcs8', format: 'pem' }) as string;

/* ---- DER ------------------------------------------------------------------------------------------------------- */

function der(tag: number, ...contents: readonly Uint8Array[]): Uint8Array {
  const content = Buffer.concat(contents);
  const { length } = content;
  const size = length < 0x80 ? [length] : length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff];
  return Buffer.concat([Uint8Array.of(tag, ...size), content]);
}

const sequence = (...parts: readonly Uint8Array[]): Uint8Array => der(0x30, ...parts);
const octets = (bytes: Uint8Array): Uint8Array => der(0x04, bytes);
const bits = (bytes: Uint8Array): Uint8Array => der(0x03, Uint8Array.of(0), bytes);
const oid = (...bytes: readonly number[]): Uint8Array => der(0x06, Uint8Array.from(bytes));
const whole = (bytes: Uint8Array): Uint8Array => der(0x02, bytes);

const COMMON_NAME = oid(0x55, 0x04, 0x03);
const BASIC_CONSTRAINTS = oid(0x55, 0x1d, 0x13);
const SUBJECT_ALT_NAME = oid(0x55, 0x1d, 0x11);
const EXTENDED_KEY_USAGE = oid(0x55, 0x1d, 0x25);
const SERVER_AUTH = oid(0x2b, 0x06, 0x01, 0x05, 0x05, 0x07, 0x03, 0x01);
const ECDSA_WITH_SHA256 = sequence(oid(0x2a, 0x86, 0x48, 0xce, 0x3d, 0x04, 0x03, 0x02));

const nameOf = (text: string): Uint8Array => sequence(der(0x31, sequence(COMMON_NAME, der(0x0c, Buffer.from(text)))));

const basicConstraints = (isAuthority: boolean): Uint8Array => {
  const content = isAuthority ? sequence(der(0x01, Uint8Array.of(0xff))) : sequence();
  return sequence(BASIC_CONSTRAINTS, der(0x01, Uint8Array.of(0xff)), octets(content));
};

/** The key's usage: it signs certificates and revocation lists. */
const MAY_SIGN = sequence(oid(0x55, 0x1d, 0x0f), octets(der(0x03, Uint8Array.of(1, 0x06))));

/** Python requires both. They are made from the names, so that a look-alike authority has the same ones. */
const keyIdentifiers = (subject: string, issuer: string): Uint8Array[] => [
  sequence(oid(0x55, 0x1d, 0x0e), octets(octets(hash('sha1', subject, 'buffer')))),
  sequence(oid(0x55, 0x1d, 0x23), octets(sequence(der(0x80, hash('sha1', issuer, 'buffer'))))),
];

const alternativeNames = (hosts: readonly string[]): Uint8Array => {
  const names = hosts.map((host) =>
    isIP(host) === 4 ? der(0x87, Uint8Array.from(host.split('.').map(Number))) : der(0x82, Buffer.from(host)),
  );
  return sequence(SUBJECT_ALT_NAME, octets(sequence(...names)));
};

/** `20300101000000Z`, so many years from now. */
const time = (years: number): Uint8Array => {
  const at = new Date(Date.now() + years * 365.25 * 86_400_000);
  return der(0x18, Buffer.from(at.toISOString().replace(/[-:T]|\.\d+/g, '')));
};

function certificate(
  subject: string,
  publicKey: KeyObject,
  issuer: Issuer,
  extensions: readonly Uint8Array[],
  years = 10,
): string {
  const serial = Buffer.concat([Uint8Array.of(1), randomBytes(8)]);
  const content = sequence(
    der(0xa0, whole(Uint8Array.of(2))),
    whole(serial),
    ECDSA_WITH_SHA256,
    nameOf(issuer.name),
    sequence(time(-1), time(years)),
    nameOf(subject),
    publicKey.export({ type: 'spki', format: 'der' }),
    der(0xa3, sequence(...extensions, ...keyIdentifiers(subject, issuer.name))),
  );
  const signature = sign('sha256', content, issuer.key);
  const base64 = Buffer.from(sequence(content, ECDSA_WITH_SHA256, bits(signature))).toString('base64');
  return `-----BEGIN CERTIFICATE-----\n${base64.replace(/.{64}/g, '$&\n').trimEnd()}\n-----END CERTIFICATE-----\n`;
}

function revocationList(issuer: Issuer, revoked: readonly Certified[]): Uint8Array {
  const serials = revoked.map((each) => Buffer.from(new X509Certificate(each.certificate).serialNumber, 'hex'));
  const entries = sequence(...serials.map((serial) => sequence(whole(serial), time(-2))));
  const content = sequence(
    whole(Uint8Array.of(1)),
    ECDSA_WITH_SHA256,
    nameOf(issuer.name),
    time(-2),
    time(-1),
    entries,
  );
  return sequence(content, ECDSA_WITH_SHA256, bits(sign('sha256', content, issuer.key)));
}
