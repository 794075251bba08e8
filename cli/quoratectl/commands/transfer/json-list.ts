/** Parses a JSON document that is mostly one long list, and hands over the list's items one at a time. */
import { getManyValues, none } from 'stream-chain/defs.js';
import { jsonParser, type Token } from 'stream-json/core/parser.js';
import { encodingOf } from '../../../../common/base/file-text.js';
import { sizeText } from '../../../../common/text/amounts.js';

/** The most text of one item, and of all that is outside the list. */
const ITEM_CHARACTERS_MAX = 64 * 1024 * 1024;
/** The same for their names, values and brackets. */
const ITEM_TOKENS_MAX = 1_000;
/** `encodingOf` looks at this many bytes. */
const MARK_BYTES = 2;
const NOT_TEXT = 'it is not text in UTF-8, or in UTF-16 with a byte order mark; save it as UTF-8, or unpack it';

/** A problem with the file's content. */
export class BadFile extends Error {}

/** `list` is the name of the document's field that holds the item; it is empty if the document is the list. */
type OnItem = (list: string, item: unknown) => void;

/** Resolves with the document, in which the lists are empty. An error names its line. */
export async function parseJsonList(chunks: AsyncIterable<Uint8Array>, onItem: OnItem): Promise<unknown> {
  const parser = jsonParser({ streamValues: false });
  const builder = new DocumentBuilder(onItem);
  const tokensOf = (text: string | typeof none): readonly Token[] => {
    try {
      const tokens = parser(text as string);
      return tokens === none ? [] : getManyValues(tokens);
    } catch (error) {
      if (text === none) throw new BadFile('the JSON ends too early, or is empty; was the export interrupted?');
      if (text.includes('\0')) throw new BadFile(NOT_TEXT);
      throw new BadFile(`invalid JSON: ${(error as Error).message.replace(/^.*?: /, '')}`);
    }
  };
  let line = 1;
  for await (const text of decode(chunks)) {
    // The parser does not know its position, so it gets one line at a time.
    for (const part of text.split(/(?<=\n)/)) {
      try {
        builder.add(tokensOf(part), part.length);
      } catch (error) {
        throw error instanceof BadFile ? new BadFile(`line ${line}: ${error.message}`) : error;
      }
      if (part.endsWith('\n')) line += 1;
    }
  }
  builder.add(tokensOf(none), 0);
  return builder.document;
}

/** [safety] Refuses bytes that are not text, because a replacement character would change a value unnoticed. */
async function* decode(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
  let decoder: InstanceType<typeof TextDecoder> | undefined;
  const textOf = (bytes: Uint8Array, stream: boolean): string => {
    decoder ??= new TextDecoder(encodingOf(bytes), { fatal: true });
    try {
      return decoder.decode(bytes, { stream });
    } catch {
      throw new BadFile(NOT_TEXT);
    }
  };
  let waiting = Buffer.alloc(0);
  for await (const chunk of chunks) {
    waiting = Buffer.concat([waiting, chunk]);
    if (waiting.length < MARK_BYTES) continue;
    yield textOf(waiting, true);
    waiting = Buffer.alloc(0);
  }
  yield textOf(waiting, false);
}

/** An object or an array whose closing bracket is still to come. */
interface Open {
  readonly value: unknown[] | Record<string, unknown>;
  /** In an object, the name of the field that is being read. */
  field: string;
}

/** Builds values from tokens. Unlike `JSON.parse`, it refuses a field that an object has twice. */
class DocumentBuilder {
  document: unknown;
  readonly #open: Open[] = [];
  // Since the last item.
  #tokens = 0;
  #characters = 0;

  constructor(private readonly onItem: OnItem) {}

  add(tokens: readonly Token[], characters: number): void {
    this.#characters += characters;
    if (this.#characters > ITEM_CHARACTERS_MAX) {
      throw new BadFile(`an entry is longer than ${sizeText(ITEM_CHARACTERS_MAX)}`);
    }
    for (const token of tokens) {
      this.#tokens += 1;
      if (this.#tokens > ITEM_TOKENS_MAX) throw new BadFile('it has too many fields to be an export of keys');
      this.#addToken(token);
    }
  }

  #addToken(token: Token): void {
    if (token.name === 'startObject') this.#open.push({ value: Object.create(null) as Open['value'], field: '' });
    else if (token.name === 'startArray') this.#open.push({ value: [], field: '' });
    else if (token.name === 'endObject' || token.name === 'endArray') this.#addValue(this.#open.pop()?.value);
    else if (token.name === 'keyValue') this.#beginField(token.value);
    else if (token.name === 'numberValue') this.#addValue(Number(token.value));
    else if ('value' in token) this.#addValue(token.value);
  }

  #beginField(name: string): void {
    const object = this.#open.at(-1) as Open;
    if (name in object.value) throw new BadFile(`the field ${JSON.stringify(name.slice(0, 100))} appears twice`);
    object.field = name;
  }

  #addValue(value: unknown): void {
    const [root] = this.#open;
    const parent = this.#open.at(-1);
    if (root === undefined || parent === undefined) {
      this.document = value;
    } else if (!Array.isArray(parent.value)) {
      parent.value[parent.field] = value;
    } else if (this.#open.length > (Array.isArray(root.value) ? 1 : 2)) {
      parent.value.push(value);
    } else {
      this.#tokens = 0;
      this.#characters = 0;
      this.onItem(root.field, value);
    }
  }
}
