/** Converts certificate, key and credentials files to the forms that Node.js and nats.js accept. */
import { X509Certificate } from 'node:crypto';
import { isUrl } from '../../common/base/realms.js';
import { textOfFile } from '../../common/base/file-text.js';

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

/** Lines of PEM or of a credentials file, a JWT, or a key or seed in base64, base32 or hex. */
const CONTENT = /\n.|-----|^\s*eyJ|^\s*(?=.*[^/]{16})[A-Za-z\d+/=]{32,}\s*$/;

/** Says why a file with a secret cannot be read. The secret itself may have been given in place of the path. */
export function whyUnreadable(file: unknown, error: unknown): string {
  const isPath = isUrl(file) || (typeof file === 'string' && !CONTENT.test(file));
  const { code, message } = error as NodeJS.ErrnoException;
  return isPath
    ? `"${String(file)}" cannot be read: ${message}`
    : `cannot read the file (${code}); the value looks like a secret: give the path of the file, not its content`;
}
