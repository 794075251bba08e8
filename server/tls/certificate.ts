/**
 * The certificates that a node makes for itself. Node.js signs but cannot issue, so the few structures of X.509
 * (RFC 5280) are written here.
 */
import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  randomBytes,
  sign,
} from 'node:crypto';
import { isIPv4, isIPv6 } from 'node:net';

/** One DER value: tag, length, content. */
function der(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts);
  return Buffer.concat([Buffer.of(tag, ...derLength(content.length)), content]);
}

/** A length from 128 on begins with a byte that tells how many bytes follow. */
function derLength(length: number): number[] {
  if (length < 0x80) return [length];
  if (length < 0x100) return [0x81, length];
  return [0x82, length >> 8, length & 0xff];
}

const sequence = (...parts: readonly Uint8Array[]): Buffer => der(0x30, ...parts);
const oid = (hex: string): Buffer => der(0x06, Buffer.from(hex, 'hex'));
const TRUE = der(0x01, Buffer.of(0xff));
const ED25519 = sequence(oid('2b6570'));
const P256 = sequence(oid('2a8648ce3d0201'), oid('2a8648ce3d030107'));
const ECDSA_SHA256 = sequence(oid('2a8648ce3d040302'));
const VERSION_3 = der(0xa0, der(0x02, Buffer.of(2)));
/** Valid from 1970, and for routes without an expiry, so that a wrong clock cannot split the cluster. */
function validity(end: Date): Buffer {
  const time = Buffer.from(end.toISOString().replace(/[-:T]|\.\d+/g, ''));
  const until = end.getUTCFullYear() < 2050 ? der(0x17, time.subarray(2)) : der(0x18, time);
  return sequence(der(0x17, Buffer.from('700101000000Z')), until);
}
const NO_END = new Date('9999-12-31T23:59:59Z');

const commonName = (name: string): Buffer => sequence(der(0x31, sequence(oid('550403'), der(0x0c, Buffer.from(name)))));

const IS_AUTHORITY = sequence(oid('551d13'), TRUE, der(0x04, sequence(TRUE)));
const SIGNS_CERTIFICATES = sequence(oid('551d0f'), TRUE, der(0x04, der(0x03, Buffer.of(2, 4))));
/** A member is both server and client of routes. */
const SERVER_AND_CLIENT = sequence(
  oid('551d25'),
  der(0x04, sequence(oid('2b06010505070301'), oid('2b06010505070302'))),
);
const alternativeNames = (hosts: readonly string[]): Buffer =>
  sequence(oid('551d11'), der(0x04, sequence(...hosts.map(alternativeName))));

function alternativeName(host: string): Buffer {
  if (isIPv4(host)) return der(0x87, Buffer.from(host.split('.').map(Number)));
  if (!isIPv6(host)) return der(0x82, Buffer.from(host));
  // A URL has the address in hexadecimal groups, even if it was given with an IPv4 part.
  const [head = [], tail = []] = host.split('::').map((part) => part.split(':').filter((group) => group !== ''));
  const groups = [...head, ...Array<string>(8 - head.length - tail.length).fill(''), ...tail];
  return der(0x87, Buffer.from(groups.map((group) => group.padStart(4, '0')).join(''), 'hex'));
}

interface Party {
  readonly name: Buffer;
  readonly key: KeyObject;
}

const publicKeyOf = ({ key }: Party): Buffer => createPublicKey(key).export({ type: 'spki', format: 'der' });
const pemOf = ({ key }: Party): string => key.export({ type: 'pkcs8', format: 'pem' }).toString();

/** Many clients take no Ed25519. */
const onP256 = (name: string): Party => ({
  name: commonName(name),
  key: generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey,
});

function derived(name: string, algorithm: Buffer, secret: Buffer): Party {
  const pkcs8 = sequence(der(0x02, Buffer.of(0)), algorithm, der(0x04, secret));
  return { name: commonName(name), key: createPrivateKey({ key: pkcs8, format: 'der', type: 'pkcs8' }) };
}

function issue(authority: Party, subject: Party, extensions: readonly Buffer[], end = NO_END): string {
  const [algorithm, digest] = authority.key.asymmetricKeyType === 'ec' ? [ECDSA_SHA256, 'sha256'] : [ED25519, null];
  const serial = der(0x02, Buffer.of(1), randomBytes(15));
  const extended = der(0xa3, sequence(...extensions));
  const signed = sequence(
    VERSION_3,
    serial,
    algorithm,
    authority.name,
    validity(end),
    subject.name,
    publicKeyOf(subject),
    extended,
  );
  const certificate = sequence(signed, algorithm, der(0x03, Buffer.of(0), sign(digest, signed, authority.key)));
  const lines = certificate.toString('base64').replace(/.{1,64}/g, '$&\n');
  return `-----BEGIN CERTIFICATE-----\n${lines}-----END CERTIFICATE-----\n`;
}

/**
 * PEM texts. Every holder of the seed derives the same authority, and signs a certificate for itself. [safety] The
 * authority's private key is not among them, and is never written down.
 */
export function routeCertificates(seed: Uint8Array, hosts: readonly string[]): Record<'ca' | 'cert' | 'key', string> {
  const authority = derived('Quorate peers', ED25519, der(0x04, seed));
  const member = { name: commonName('Quorate member'), key: generateKeyPairSync('ed25519').privateKey };
  return {
    ca: issue(authority, authority, [IS_AUTHORITY]),
    cert: issue(authority, member, [SERVER_AND_CLIENT, alternativeNames(hosts)]),
    key: pemOf(member),
  };
}

/**
 * The same for a port for clients, with the extensions that strict ones such as Python's demand. Each call writes
 * another text for the authority, and any of these verifies all certificates from the same seed.
 */
export function portCertificates(seed: Uint8Array, hosts: readonly string[]): Record<'ca' | 'cert' | 'key', string> {
  const authority = derived('Quorate cluster', P256, sequence(der(0x02, Buffer.of(1)), der(0x04, seed)));
  const id = createHash('sha256').update(publicKeyOf(authority)).digest().subarray(0, 20);
  const ownId = sequence(oid('551d0e'), der(0x04, der(0x04, id)));
  const issuerId = sequence(oid('551d23'), der(0x04, sequence(der(0x80, id))));
  const server = onP256('Quorate');
  return {
    ca: issue(authority, authority, [IS_AUTHORITY, SIGNS_CERTIFICATES, ownId]),
    cert: issue(authority, server, [SERVER_AND_CLIENT, alternativeNames(hosts), issuerId]),
    key: pemOf(server),
  };
}

/** PEM texts. */
export function selfSignedCertificate(hosts: readonly string[], end: Date): Record<'cert' | 'key', string> {
  const server = onP256('Quorate');
  return { cert: issue(server, server, [SERVER_AND_CLIENT, alternativeNames(hosts)], end), key: pemOf(server) };
}
