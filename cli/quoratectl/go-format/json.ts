/** JSON as Go's encoding/json writes it: 64-bit numbers in full, bytes in base64, `<`, `>` and `&` escaped. */

export type Json = string | number | bigint | boolean | null | Uint8Array | readonly Json[] | JsonObject;

export interface JsonObject {
  readonly [name: string]: Json | undefined;
}

/**
 * Go escapes what could end a script element, and the two line ends that old JavaScript rejects. The controls that JSON
 * allows are escaped too, because a terminal acts on them.
 */
const ESCAPED = /[<>&\u2028\u2029\p{Cc}\p{Bidi_Control}]/gu;

/** The linter's TypeScript does not know `rawJSON`. */
const json = JSON as { rawJSON(text: string): unknown };

/** Fields that are undefined are left out. */
export const goJson = (value: Json): string => JSON.stringify(value, asInGo).replace(ESCAPED, escapeInJson);

/** A replacer. It takes bytes from their holder, because `value` has been through a Buffer's `toJSON`. */
function asInGo(this: JsonObject, name: string, value: unknown): unknown {
  const given = this[name];
  if (given instanceof Uint8Array) return given.toBase64();
  return typeof value === 'bigint' ? json.rawJSON(String(value)) : value;
}

/** Leaves out what Go's `omitempty` leaves out: zero, false, empty text, bytes and lists. */
export function omitEmpty(fields: JsonObject): Record<string, Json> {
  const kept: Record<string, Json> = {};
  for (const [name, value] of Object.entries(fields)) if (value !== undefined && !isEmpty(value)) kept[name] = value;
  return kept;
}

export const isList = (value: Json): value is readonly Json[] => Array.isArray(value);

function isEmpty(value: Json): boolean {
  if (typeof value !== 'object') return !value;
  return (value instanceof Uint8Array || isList(value)) && value.length === 0;
}

export const escapeInJson = (character: string): string =>
  `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
