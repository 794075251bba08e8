/** Files of settings: YAML with the flags' names as keys. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import type { Document, ParseOptions } from 'yaml';
import { textOfFile } from '../../common/base/file-text.js';
import { nearest } from '../../common/base/suggestions.js';
import { readPath } from './spellings.js';

type Refusal = (text: string) => Error;

/** Loaded on demand: most processes have no such file, and start sooner without the parser. */
export const loadYaml = () => createRequire(import.meta.url)('yaml') as typeof import('yaml');

/**
 * Returns the file's values as text, by flag. A key that is not in `flags` is refused. `what` names the file in errors.
 */
export function readConfigFile(
  fileName: string,
  flags: readonly string[],
  refusal: Refusal,
  what = '--config-file',
): ReadonlyMap<string, string> {
  const found = new Map<string, string>();
  const { content, document } = parseConfigFile(what, fileName, refusal);
  for (const [key, value] of Object.entries(content)) {
    const flag = flagOf(key);
    if (!flags.includes(flag)) {
      throw refusal(`${fileName}: unknown key ${shownKey(key, value, flags)}; valid keys: ${flags.join(', ')}`);
    }
    if (found.has(flag)) throw refusal(`${fileName}: ${flag} is set twice, the second time as ${key}: remove one`);
    const text = textOf(value);
    if (text === undefined) throw refusal(`${fileName}: ${key}: expected a single value or a list`);
    if (text.includes('\uFFFD')) {
      throw refusal(`${fileName}: ${key}: the value is not valid UTF-8: save the file as UTF-8`);
    }
    if (text === '' && isMarkupAlone(document.get(key, true))) {
      throw refusal(`${fileName}: ${key}: YAML reads a value that begins with ! or & as empty: put it in quotes`);
    }
    found.set(flag, text);
  }
  const other = found.get('config-file') ?? '';
  if (other === '' || resolve(readPath(other)) === resolve(fileName)) return found;
  throw refusal(`${fileName}: config-file: cannot include ${JSON.stringify(other)}: move its keys into this file`);
}

/** [safety] YAML takes a line without a space after its colon, or the rest of a password after a comma, for a key. */
function shownKey(key: string, value: unknown, flags: readonly string[]): string {
  const name = key.replace(/[=:\s].*/s, '…');
  const isName = value !== null || nearest(flagOf(name.replace('…', '')), flags).length > 0;
  return isName ? JSON.stringify(name) : '(without a value; hidden, as it may be a secret)';
}

/** [safety] YAML takes a password such as `!secret` for a tag, and `&secret` for an anchor. */
const isMarkupAlone = (node: unknown): boolean =>
  loadYaml().isScalar(node) &&
  node.type === 'PLAIN' &&
  node.source === '' &&
  (node.anchor !== undefined || node.tag !== undefined);

/** `heartbeat-interval`, also as `heartbeat_interval` and `QUORATE_HEARTBEAT_INTERVAL`. */
export const flagOf = (key: string): string =>
  key
    .trim()
    .toLowerCase()
    .replaceAll('_', '-')
    .replace(/^(--|quorate-|quoratectl-)/, '');

export function parseConfigFile(
  what: string,
  fileName: string,
  refusal: Refusal,
  options: ParseOptions = {},
): { readonly content: object; readonly document: Document } {
  let text: string;
  try {
    text = textOfFile(readFileSync(fileName));
  } catch (error) {
    throw refusal(`${what}: cannot read ${JSON.stringify(fileName)}: ${(error as Error).message}`);
  }
  return parseConfigText(text, what, fileName, refusal, options);
}

export function parseConfigText(
  written: string,
  what: string,
  fileName: string,
  refusal: Refusal,
  options: ParseOptions = {},
): { readonly content: object; readonly document: Document } {
  if (written.includes('\0')) throw refusal(`${what}: ${fileName} has zero bytes: save it as UTF-8`);
  // [safety] Editors and etcd end a comment at these characters too, so the text after them is a setting.
  const text = written.replace(/(^|\s)#[^\n]*/g, (comment) => comment.replace(/[\u0085\u2028\u2029]/g, '\n'));
  // Text copied from a web page has no-break spaces, which YAML does not treat as spaces.
  const pasted = text.split('\n').findIndex((line) => /^[ -]*([\w-]+: *)?\u00A0/.test(line));
  if (pasted >= 0) throw refusal(`${what}: ${fileName}: line ${pasted + 1} has a no-break space: use a plain one`);
  const { LineCounter, parseDocument } = loadYaml();
  const lineCounter = new LineCounter();
  // Every value stays text (a password 0123 is not the number 123), and null means unset.
  const document = parseDocument(text, {
    ...options,
    lineCounter,
    prettyErrors: false,
    schema: 'failsafe',
    customTags: ['null'],
  });
  const [error] = document.errors;
  if (error !== undefined) {
    // The parser's message quotes the file, which may hold a secret.
    const { line, col } = lineCounter.linePos(error.pos[0]);
    const where = `invalid YAML at line ${line}, column ${col} (${error.code})`;
    throw refusal(`${what}: cannot read ${JSON.stringify(fileName)}: ${where}`);
  }
  const content = toPlain(document, `${what}: ${fileName}`, refusal);
  if (typeof content === 'object' && !Array.isArray(content)) return { content: content ?? {}, document };
  throw refusal(`${what}: ${fileName}: expected YAML of the form "flag: value"`);
}

function toPlain(document: Document, where: string, refusal: Refusal): unknown {
  loadYaml().visit(document, {
    Alias: (_, alias, parents) => {
      const named = alias.resolve(document);
      if (named && parents.includes(named))
        throw refusal(`${where}: a YAML alias (*) refers to a value that contains it`);
    },
  });
  try {
    return document.toJS();
  } catch {
    throw refusal(`${where}: YAML reads a value that begins with * as an alias: put it in quotes`);
  }
}

/** Empty if unset; undefined for a kind of value that no flag takes. */
export function textOf(value: unknown): string | undefined {
  if (value === null) return '';
  if (!Array.isArray(value)) return typeof value === 'string' ? value : undefined;
  const items = value.map(textOf);
  return items.includes(undefined) ? undefined : items.filter((item) => item !== '').join(',');
}
