/** Refuses clients whose certificates a trusted authority has signed, but which are revoked or have other names. */
import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import type { DetailedPeerCertificate } from 'node:tls';
import type { ClientCheck } from '../../transport/http2/tls-server.js';
import { certificateId } from './revocation.js';

/** Undefined: any. */
export interface AllowedNames {
  readonly commonNames?: readonly string[] | undefined;
  readonly hosts?: readonly string[] | undefined;
}

/** Undefined if there is nothing to check. */
export function clientCheck(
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

/** A root is its own issuer. */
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
