/** Reads the exports of Quorate, etcd and Consul. The place of the list of keys in the file identifies the format. */
import { isUtf8 } from 'node:buffer';
import { listed } from '../../../../common/base/suggestions.js';
import { counted, grouped } from '../../../../common/text/amounts.js';
import { printable } from '../../../../common/text/escaping.js';
import { CommandFailure, exitCodes } from '../../command-error.js';
import { type Entry, EXPORT_FORMAT, type Source } from './entries.js';
import { BadFile, parseJsonList } from './json-list.js';

type Fields = Readonly<Record<string, unknown>>;

/** Reads one file in one format. */
interface FormatReader {
  entryOf(item: Fields): Entry;
  /** Checks the rest of the document, and returns warnings. */
  finish(document: Fields): readonly string[];
}

const UNKNOWN_FORMAT = 'it is not the output of quoratectl export, etcdctl get -w json or consul kv export';

export const fileSource =
  (name: string, chunks: AsyncIterable<Uint8Array>): Source =>
  (add) =>
    readEntries(chunks, add).catch((error: unknown) => {
      if (!(error instanceof BadFile)) throw error;
      throw new CommandFailure(exitCodes.invalidInput, `cannot import ${name}: ${printable(error.message)}`);
    });

async function readEntries(chunks: AsyncIterable<Uint8Array>, add: (entry: Entry) => void) {
  const readers = new Map([
    ['keys', quorateReader()],
    ['kvs', etcdReader()],
    ['', consulReader()],
  ]);
  let usedList: string | undefined;
  let count = 0;
  const document = await parseJsonList(chunks, (list, item) => {
    usedList ??= list;
    count += 1;
    const reader = readers.get(list);
    if (reader === undefined || list !== usedList || !isObject(item)) throw new BadFile(UNKNOWN_FORMAT);
    try {
      const entry = reader.entryOf(item);
      if (entry.key.length === 0) throw new BadFile('"key" is empty');
      add(entry);
    } catch (error) {
      throw error instanceof BadFile ? new BadFile(`entry ${grouped(count)}: ${error.message}`) : error;
    }
  });
  const reader = readers.get(usedList ?? listOfEmpty(document));
  if (reader === undefined) throw new BadFile(UNKNOWN_FORMAT);
  return { warnings: reader.finish(document as Fields) };
}

/** The list that a document without entries would have. etcdctl leaves out an empty list. */
function listOfEmpty(document: unknown): string {
  if (Array.isArray(document)) return '';
  if (!isObject(document)) throw new BadFile(UNKNOWN_FORMAT);
  if (Array.isArray(document['keys'])) return 'keys';
  if (Array.isArray(document['kvs']) || Object.keys(document).join() === 'header') return 'kvs';
  throw new BadFile(UNKNOWN_FORMAT);
}

function quorateReader(): FormatReader {
  return {
    entryOf(item) {
      refuseOtherFields(item, ['key', 'value', 'leased', 'ttl_ms']);
      const { leased = false } = item;
      if (typeof leased !== 'boolean') throw new BadFile('"leased" must be true or false');
      return {
        key: readBytesField(item, 'key'),
        value: readBytesField(item, 'value'),
        isLeased: leased,
        ttl_ms: ttlOf(item),
      };
    },
    finish({ format }) {
      if (format === EXPORT_FORMAT) return [];
      const given = format === undefined ? 'missing' : shown(format);
      throw new BadFile(`"format" is ${given}; this version of quoratectl reads "${EXPORT_FORMAT}"`);
    },
  };
}

function ttlOf({ ttl_ms }: Fields): number | undefined {
  if (ttl_ms === undefined || (typeof ttl_ms === 'number' && ttl_ms > 0)) return ttl_ms;
  throw new BadFile(`"ttl_ms" is ${shown(ttl_ms)}; it must be a number of milliseconds above 0`);
}

/** etcdctl omits empty values. A lease ID may lose precision as a JSON number, but only zero or non-zero matters. */
function etcdReader(): FormatReader {
  let count = 0;
  let hasValues = false;
  return {
    entryOf(item) {
      refuseOtherFields(item, ['key', 'value', 'lease', 'version', 'create_revision', 'mod_revision']);
      count += 1;
      hasValues ||= 'value' in item;
      return { key: base64Of(item, 'key'), value: valueOf(item), isLeased: Number(item['lease'] ?? 0) !== 0 };
    },
    finish(document) {
      if (count > 0 && !hasValues) {
        const advice = 'if all values really are empty, add "value": "" to one entry';
        throw new BadFile(`it has no values, as if it was written with --keys-only; ${advice}`);
      }
      if (document['more'] === true) {
        const advice = 'export without that flag, or delete "more" from the file to import this part';
        throw new BadFile(`it has only some of the keys, because etcdctl was run with --limit; ${advice}`);
      }
      return [];
    },
  };
}

const CONSUL_FIELDS = ['key', 'flags', 'value', 'namespace', 'partition'];

/**
 * Accepts the same input as `consul kv import`: only the key is required, names have any case, and base64 may have line
 * breaks. A folder of Consul is a key that ends with a slash and has no value. It is imported like any other key.
 */
function consulReader(): FormatReader {
  let flagged = 0;
  let ignoredField: string | undefined;
  return {
    entryOf(given) {
      const item = withNames(given, CONSUL_FIELDS);
      if ('value' in item) ignoredField ??= otherField(item, CONSUL_FIELDS);
      else refuseOtherFields(item, CONSUL_FIELDS);
      if (Number(item['flags'] ?? 0) !== 0) flagged += 1;
      return { key: readBytesField(item, 'key'), value: consulValueOf(item), isLeased: false };
    },
    finish: () => [
      ...(flagged === 0 ? [] : [`Consul's flags of ${counted(flagged, 'key')} are not imported`]),
      ...(ignoredField === undefined ? [] : [`unknown fields such as ${printable(shown(ignoredField))} are ignored`]),
    ],
  };
}

/** Renames the fields that differ from one of `names` only in case. */
function withNames(item: Fields, names: readonly string[]): Fields {
  const renamed = Object.create(null) as Record<string, unknown>;
  for (const [given, value] of Object.entries(item)) {
    const name = names.includes(given.toLowerCase()) ? given.toLowerCase() : given;
    if (name in renamed) throw new BadFile(`the field "${name}" appears twice`);
    renamed[name] = value;
  }
  return renamed;
}

/** [safety] Rejects plain text such as "blue", which is valid base64. An entry with "flags" is from a real export. */
function consulValueOf(item: Fields): Uint8Array {
  const given = item['value'];
  if (typeof given !== 'string') return valueOf(item);
  const value = valueOf({ value: given.replace(/[\r\n]/g, '') });
  if ('flags' in item || /[=+]/.test(given) || isText(value)) return value;
  const advice = 'encode it in base64, as Consul requires; if it is base64 of binary data, add "flags": 0';
  throw new BadFile(`"value" of ${shown(item['key'] ?? '')} looks like plain text: ${advice}`);
}

const isText = (bytes: Uint8Array): boolean => isUtf8(bytes) && bytes.every(isTextByte);
const isTextByte = (byte: number): boolean => byte >= 0x20 || byte === 0x09 || byte === 0x0a || byte === 0x0d;

const otherField = (item: Fields, known: readonly string[]): string | undefined =>
  Object.keys(item).find((name) => !known.includes(name));

/** [safety] A misspelt "value" would otherwise pass for an empty value. */
function refuseOtherFields(item: Fields, known: readonly string[]): void {
  const unknown = otherField(item, known);
  if (unknown !== undefined) throw new BadFile(`unknown field ${shown(unknown)}; expected ${listed(known)}`);
}

/** Text, or bytes as Quorate's export writes them. */
function readBytesField(item: Fields, name: string): Uint8Array {
  const given = item[name];
  if (isObject(given) && Object.keys(given).join() === 'base64') return base64Of(given, 'base64');
  if (given === undefined) throw new BadFile(`"${name}" is missing`);
  if (typeof given !== 'string') throw new BadFile(`"${name}" must be text in quotes, or {"base64": "…"}`);
  if (!given.isWellFormed()) throw new BadFile(`"${name}" has half of a surrogate pair, which is no text`);
  return Buffer.from(given);
}

/** Base64, or nothing for an empty value. */
const valueOf = (item: Fields): Uint8Array =>
  (item['value'] ?? null) === null ? Buffer.alloc(0) : base64Of(item, 'value');

/** [safety] Node.js skips the characters that are not base64, so the bytes are encoded again and compared. */
function base64Of(item: Fields, name: string): Uint8Array {
  const given = item[name];
  if (given === undefined) throw new BadFile(`"${name}" is missing`);
  const bytes = typeof given === 'string' ? Buffer.from(given, 'base64') : undefined;
  if (bytes === undefined || bytes.toString('base64') !== given) throw new BadFile(`"${name}" is not base64`);
  return bytes;
}

const isObject = (value: unknown): value is Fields =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

const shown = (value: unknown): string => JSON.stringify(value).slice(0, 100);
