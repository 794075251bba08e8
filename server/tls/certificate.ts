/** The certificates that a node makes for itself. */
import { createHash, createPrivateKey, createPublicKey, generateKeyPairSync, type KeyObject } from 'node:crypto';
import { isIP } from 'node:net';
import type { Extension } from '@peculiar/x509';

/** PEM texts. */
export type Certificates = Record<'ca' | 'cert' | 'key', string>;

interface Party {
  readonly name: string;
  readonly key: KeyObject;
}

/** Certificates are valid from 1970, and by default until this day, so that a wrong clock cannot split the cluster. */
const NO_END = new Date('9999-12-31T23:59:59Z');
/** Many clients take no Ed25519. */
const P256 = { namedCurve: 'P-256' } as const;

/**
 * Every holder of the seed derives the same authority, and signs a certificate for itself. [safety] The authority's
 * private key is not returned, and is never written down.
 */
export function routeCertificates(seed: Uint8Array, hosts: readonly string[]): Promise<Certificates> {
  const key = createPrivateKey({ key: seed, format: 'raw-private', asymmetricKeyType: 'ed25519' });
  const member = { name: 'Quorate member', key: generateKeyPairSync('ed25519').privateKey };
  return withAuthority({ name: 'Quorate peers', key }, member, hosts);
}

/** The same for a port for clients. Each call writes another text for the authority, and any of these will do. */
export function portCertificates(seed: Uint8Array, hosts: readonly string[]): Promise<Certificates> {
  const key = createPrivateKey({ key: seed, format: 'raw-private', asymmetricKeyType: 'ec', ...P256 });
  return withAuthority({ name: 'Quorate cluster', key }, newServer(), hosts);
}

export async function selfSignedCertificate(hosts: readonly string[], end: Date): Promise<Omit<Certificates, 'ca'>> {
  const server = newServer();
  return { cert: await issue(server, server, await extensionsFor(hosts), end), key: pemOf(server) };
}

/** Strict clients, such as Python's, demand the authority's key usage and the id of its key. */
async function withAuthority(authority: Party, subject: Party, hosts: readonly string[]): Promise<Certificates> {
  const x509 = await loadX509();
  // [safety] Clients keep the authority's certificate, so this id must never change.
  const id = createHash('sha256').update(publicKeyOf(authority)).digest().toString('hex', 0, 20);
  const ofAuthority = [
    new x509.BasicConstraintsExtension(true, undefined, true),
    new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign, true),
    new x509.SubjectKeyIdentifierExtension(id),
  ];
  const ofSubject = [...(await extensionsFor(hosts)), new x509.AuthorityKeyIdentifierExtension(id)];
  const ca = await issue(authority, authority, ofAuthority);
  return { ca, cert: await issue(authority, subject, ofSubject), key: pemOf(subject) };
}

/** A member is both server and client of routes. */
async function extensionsFor(hosts: readonly string[]): Promise<Extension[]> {
  const { ExtendedKeyUsage, ExtendedKeyUsageExtension, SubjectAlternativeNameExtension } = await loadX509();
  return [
    new ExtendedKeyUsageExtension([ExtendedKeyUsage.serverAuth, ExtendedKeyUsage.clientAuth]),
    new SubjectAlternativeNameExtension(hosts.map((value) => ({ type: isIP(value) ? 'ip' : 'dns', value }))),
  ];
}

async function issue(authority: Party, subject: Party, extensions: Extension[], end = NO_END): Promise<string> {
  const { Name, X509CertificateGenerator } = await loadX509();
  // [safety] NATS compares the bytes of an authority's name, so all versions must use this type of string.
  const nameOf = ({ name }: Party) => new Name([{ CN: [{ utf8String: name }] }]);
  const algorithm = authority.key.asymmetricKeyType === 'ec' ? { name: 'ECDSA', ...P256 } : 'Ed25519';
  const certificate = await X509CertificateGenerator.create({
    issuer: nameOf(authority),
    subject: nameOf(subject),
    notBefore: new Date(0),
    notAfter: end,
    publicKey: publicKeyOf(subject),
    signingKey: authority.key.toCryptoKey(algorithm, false, ['sign']),
    extensions,
  });
  return `${certificate.toString('pem')}\n`;
}

/** On demand, because the package is slow to load. It needs the polyfill first. */
async function loadX509() {
  await import('reflect-metadata');
  return import('@peculiar/x509');
}

const newServer = (): Party => ({ name: 'Quorate', key: generateKeyPairSync('ec', P256).privateKey });
const publicKeyOf = ({ key }: Party) => createPublicKey(key).export({ type: 'spki', format: 'der' });
const pemOf = ({ key }: Party): string => key.export({ type: 'pkcs8', format: 'pem' }).toString();
