/** Reads JSON into a tree that keeps what `JSON.parse` loses: the digits of numbers, and the text as written. */

export interface JsonNode {
  /** Equal for nodes that differ at most in white space, escapes and the order of fields. */
  readonly id: number;
  /** As written, without white space between tokens. */
  readonly text: string;
  readonly items?: readonly JsonNode[];
  /** Absent also for an object that repeats a name, because parsers disagree on which value counts. */
  readonly fields?: ReadonlyMap<string, JsonNode>;
}

/** A node at this depth is not taken apart, which bounds the recursion. */
const DEPTH_MAX = 64;
/** Names and values in one tree. This bounds the time and the memory. */
const NODES_MAX = 300_000;

interface Reader {
  readonly text: string;
  at: number;
  readonly numberOf: (text: string) => number;
}

/** The text without white space between tokens. Undefined unless it is a JSON object or array of a readable size. */
export function compactJson(text: string): string | undefined {
  if (!isJsonContainer(text)) return undefined;
  let kept = '';
  let from = 0;
  let nodes = 0;
  for (let at = 0; at < text.length; at++) {
    const character = text.charAt(at);
    if (character === '"') at = closingQuote(text, at);
    else if (character <= ' ') {
      kept += text.slice(from, at);
      from = at + 1;
    } else if ('[{,:'.includes(character)) {
      nodes++;
      if (nodes > NODES_MAX) return undefined;
    }
  }
  return kept + text.slice(from);
}

function isJsonContainer(text: string): boolean {
  if (!/^\s*[[{]/.test(text)) return false;
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** `text` must come from `compactJson`. Ids can be compared between trees that share `numberOf`. */
export const readJsonTree = (text: string, numberOf: Reader['numberOf']): JsonNode =>
  readNode({ text, at: 0, numberOf }, 0);

function readNode(reader: Reader, depth: number): JsonNode {
  const from = reader.at;
  const first = reader.text[from];
  if ((first === '[' || first === '{') && depth < DEPTH_MAX) return readContainer(reader, depth);
  reader.at = valueEnd(reader.text, from);
  const text = reader.text.slice(from, reader.at);
  // An id is the number of a canonical text, whose first character keeps strings, arrays and objects apart.
  const canonical = first === '"' ? `"${stringOf(text)}` : text;
  return { id: reader.numberOf(canonical), text };
}

function readContainer(reader: Reader, depth: number): JsonNode {
  const from = reader.at;
  reader.at++; // the opening bracket
  // In an object, names and values take turns.
  const parts: JsonNode[] = [];
  while (!']}'.includes(reader.text.charAt(reader.at))) {
    if (parts.length > 0) reader.at++; // a comma or a colon
    parts.push(readNode(reader, depth + 1));
  }
  reader.at++; // the closing bracket
  const text = reader.text.slice(from, reader.at);
  return text.startsWith('[') ? arrayNode(reader, text, parts) : objectNode(reader, text, parts);
}

function arrayNode(reader: Reader, text: string, items: readonly JsonNode[]): JsonNode {
  const ids = items.map(({ id }) => id);
  return { id: reader.numberOf(`a${ids.join()}`), text, items };
}

function objectNode(reader: Reader, text: string, parts: readonly JsonNode[]): JsonNode {
  const fields = new Map<string, JsonNode>();
  const pairs: string[] = [];
  for (let n = 0; n < parts.length; n += 2) {
    const name = parts[n] as JsonNode;
    const value = parts[n + 1] as JsonNode;
    fields.set(stringOf(name.text), value);
    pairs.push(`${name.id}:${value.id}`);
  }
  const repeatsName = fields.size < pairs.length;
  if (repeatsName) return { id: reader.numberOf(`o${pairs.join()}`), text };
  return { id: reader.numberOf(`o${pairs.sort().join()}`), text, fields };
}

const stringOf = (quoted: string): string =>
  quoted.includes('\\') ? (JSON.parse(quoted) as string) : quoted.slice(1, -1);

/** The position of the separator or bracket that follows the value at `from`. */
function valueEnd(text: string, from: number): number {
  let depth = 0;
  for (let at = from; ; at++) {
    const character = text.charAt(at);
    if (depth === 0 && ',:]}'.includes(character)) return at;
    if (character === '"') at = closingQuote(text, at);
    else if (character === '[' || character === '{') depth++;
    else if (character === ']' || character === '}') depth--;
  }
}

function closingQuote(text: string, opening: number): number {
  let at = opening + 1;
  while (text[at] !== '"') at += text[at] === '\\' ? 2 : 1;
  return at;
}
