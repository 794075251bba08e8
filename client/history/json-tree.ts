/** Reads JSON into a tree that keeps what plain values lose: the digits of numbers, and the escapes of strings. */

export interface JsonNode {
  /** Equal for nodes that differ at most in white space, escapes and the order of fields. */
  readonly id: number;
  /** How many levels are below it. */
  readonly height: number;
  /** Without white space between tokens. */
  text(): string;
  readonly items?: readonly JsonNode[];
  readonly fields?: ReadonlyMap<string, JsonNode>;
}

/** Gives equal texts the same number. */
type NumberOf = (text: string) => number;

/** This bounds the recursion of a comparison. */
const HEIGHT_MAX = 64;
/** Names and values in one tree. This bounds the time and the memory. */
const NODES_MAX = 300_000;

/**
 * Undefined unless the text is a JSON object or array of a readable size. Also undefined if an object repeats a name,
 * because parsers disagree on which value counts. Ids can be compared between trees that share `numberOf`.
 */
export function readJsonTree(text: string, numberOf: NumberOf): JsonNode | undefined {
  // The `[`, `{`, `,` or `:` before each name and value.
  const punctuation = text.replace(/\\./g, '').replace(/"[^"]*"|[^"[{,:]+/g, '');
  if (!/^\s*[[{]/.test(text) || punctuation.length > NODES_MAX) return undefined;
  let unreadNames = punctuation.replace(/[^:]/g, '').length;
  const revive = (_name: string, value: unknown, { source = '' } = {}): JsonNode => {
    const node = nodeOf(value, source, numberOf);
    unreadNames -= node.fields?.size ?? 0;
    return node;
  };
  try {
    const tree = JSON.parse(text, revive) as JsonNode;
    return unreadNames === 0 && tree.height <= HEIGHT_MAX ? tree : undefined;
  } catch {
    return undefined; // no JSON, or too deep for the stack
  }
}

/** The parts of `value` are nodes already. An id numbers a text whose first character tells the kind of the node. */
function nodeOf(value: unknown, source: string, numberOf: NumberOf): JsonNode {
  if (typeof value !== 'object' || value === null) {
    return { id: numberOf(typeof value === 'string' ? `"${value}` : source), height: 0, text: () => source };
  }
  const parts = Object.values(value) as JsonNode[];
  const height = 1 + parts.reduce((most, part) => Math.max(most, part.height), 0);
  if (Array.isArray(value)) {
    const text = () => `[${parts.map((part) => part.text()).join()}]`;
    return { id: numberOf(`[${parts.map(({ id }) => id).join()}`), height, text, items: parts };
  }
  const fields = Object.entries(value as Record<string, JsonNode>);
  const pairs = fields.map(([name, { id }]) => `${JSON.stringify(name)}:${id}`);
  const text = () => `{${fields.map(([name, part]) => `${JSON.stringify(name)}:${part.text()}`).join()}}`;
  return { id: numberOf(`{${pairs.sort().join()}`), height, text, fields: new Map(fields) };
}
