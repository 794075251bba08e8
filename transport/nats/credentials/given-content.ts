/** Recognises a secret or a certificate that is given as content where a path could be. It needs nothing of Node.js. */
import { textOfFile } from '../../../common/base/file-text.js';
import { isBytes } from '../../../common/base/realms.js';

/** A block's first or last line. A JWT may end with a dash, so the dashes are counted. */
const BOUNDARY = /(-----BEGIN [A-Z\d ]+-----|------END [A-Z\d ]+------|-----END [A-Z\d ]+-----)/g;
/** A certificate, a key or credentials; or a seed. */
const CONTENT = /-----BEGIN |^\W*SU[A-Z2-7]{56}(?![\w./])/m;

/** The content that a setting holds, with its lines restored. Undefined if the setting is a path. */
export function contentIn(value: unknown): string | undefined {
  const text = withLines(isBytes(value) ? textOfFile(value) : String(value));
  if (CONTENT.test(text)) return text;
  const decoded = fromBase64(text);
  return CONTENT.test(decoded) ? withLines(decoded) : undefined;
}

export const isContent = (value: unknown): boolean => contentIn(value) !== undefined;

/** Platforms without multi-line variables keep whole files in base64. Empty if the text is not in base64. */
function fromBase64(text: string): string {
  try {
    return textOfFile(Uint8Array.fromBase64(text));
  } catch {
    return '';
  }
}

/** Restores the lines of a variable, which may come in quotes, with `\n` written out, or with spaces for line ends. */
export const withLines = (text: string): string =>
  text
    .replace(/^\s*["']|["']\s*$/g, '')
    .replace(/\\+[rn]/g, '\n')
    .replace(BOUNDARY, '\n$1\n')
    .replace(/\n\s*\n/g, '\n');

/** How an error or a report names such a setting. */
export const shownSource = (value: string): string => (isContent(value) ? 'the given content' : `"${value}"`);

/** Lines of PEM or of a credentials file, a JWT, or a key or seed in base64, base32 or hex. */
const SECRET = /\n.|\\n[\w+/]{32}|-----|^\W*eyJ|^[\s"']*(?=.*[^/]{16})[A-Za-z\d+/=]{32}[A-Za-z\d+/=\s]*["']?\s*$/;

/** Content, or what may be a damaged copy of it. It is never shown. */
export const mayBeSecret = (text: string): boolean => isContent(text) || SECRET.test(text);
