/** Recognises a secret or a certificate that is given as content where a path could be. It needs nothing of Node.js. */

/** A block's first or last line. A JWT may end with a dash, so the dashes are counted. */
const BOUNDARY = /(-----BEGIN [A-Z\d ]+-----|------END [A-Z\d ]+------|-----END [A-Z\d ]+-----)/g;
/** `-----BEGIN` in base64, in which platforms without multi-line variables keep whole files. */
export const ENCODED = /^\s*["']?LS0tLS1CRUdJT/;

/** Whether a setting holds a certificate, a key, credentials or a seed, rather than the path of their file. */
export const isContent = (value: unknown): boolean =>
  /-----BEGIN |^\W*SU[A-Z2-7]{56}(?![\w./])/m.test(String(value)) || ENCODED.test(String(value));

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
const SECRET = /\n.|\\n[\w+/]{32}|-----|^\W*eyJ|^[\s"']*(?=.*[^/]{16})[A-Za-z\d+/=]{32,}[\s"']*$/;

/** Content, or what may be a damaged copy of it. It is never shown. */
export const mayBeSecret = (text: string): boolean => isContent(text) || SECRET.test(text);
