/** Converts certificate, key and credentials files to the forms that Node.js and nats.js accept. */
import { X509Certificate } from 'node:crypto';
import { textOfFile } from '../../machines/common/base/file-text.js';

const trimmedLines = (bytes: Uint8Array): readonly string[] =>
  textOfFile(bytes)
    .split('\n')
    .map((line) => line.trim());

/**
 * Normalizes to PEM: OpenSSL silently skips a certificate after a byte order mark, and Windows exports binary (DER)
 * ones. Anything else is returned unchanged, for the caller to refuse.
 */
export function pemOf(bytes: Uint8Array): string {
  const isBinary = bytes[0] === 0x30 && (bytes[1] ?? 0) >= 0x80;
  if (!isBinary) return `${trimmedLines(bytes).join('\n').trim()}\n`;
  try {
    return new X509Certificate(bytes).toString();
  } catch {
    return Buffer.from(bytes).toString('latin1');
  }
}

/** nats.js needs trimmed lines and a final newline. */
export const credentialsOf = (bytes: Uint8Array): Uint8Array =>
  Buffer.from(
    trimmedLines(bytes)
      .filter((line) => line !== '')
      .map((line) => `${line}\n`)
      .join(''),
  );

/** The seed in what `nk` prints, which may have a public key or a comment beside it. */
export const seedIn = (text: string): string => /^\s*(SU\w+)\s*$/m.exec(text)?.[1] ?? text.trim();
