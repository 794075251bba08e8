/** Checks a request's header fields (RFC 9113, section 8). `:authority` may be anything: etcd's clients send URLs. */
import type { DecodedField } from './hpack/decoder.js';
import type { RequestHead } from './types.js';

export interface CheckedHead extends RequestHead {
  readonly contentLength: number | null;
}

const NAME = /^:?[a-z0-9!#$%&'*+.^_`|~-]+$/;
const FORBIDDEN_IN_VALUE = /[\0\r\n]/;
const HTTP1_ONLY = new Set(['connection', 'keep-alive', 'proxy-connection', 'transfer-encoding', 'upgrade']);
const COLON = 0x3a;

export const isPseudo = ({ name }: DecodedField): boolean => name.charCodeAt(0) === COLON;

function isWellFormed({ name, value }: DecodedField): boolean {
  return (
    NAME.test(name) &&
    !FORBIDDEN_IN_VALUE.test(value) &&
    !HTTP1_ONLY.has(name) &&
    (name !== 'te' || value === 'trailers')
  );
}

export const areTrailers = (fields: readonly DecodedField[]): boolean =>
  fields.every((field) => isWellFormed(field) && !isPseudo(field));

/** Null if the request is malformed. */
export function readHead(fields: readonly DecodedField[]): CheckedHead | null {
  let method: string | undefined;
  let scheme: string | undefined;
  let path: string | undefined;
  let authority: string | undefined;
  let contentLength: number | null = null;
  let hasRegular = false;
  for (const field of fields) {
    field.isChecked ||= isWellFormed(field);
    if (!field.isChecked) return null;
    const { name, value } = field;
    if (!isPseudo(field)) {
      hasRegular = true;
      if (name !== 'content-length') continue;
      if (!/^\d{1,15}$/.test(value)) return null;
      contentLength ??= Number(value);
      if (contentLength !== Number(value)) return null;
    } else if (hasRegular) return null;
    else if (name === ':method' && method === undefined) method = value;
    else if (name === ':scheme' && scheme === undefined) scheme = value;
    else if (name === ':path' && path === undefined) path = value;
    else if (name === ':authority' && authority === undefined) authority = value;
    else return null;
  }
  return method && scheme && path ? { method, path, authority: authority ?? '', fields, contentLength } : null;
}
