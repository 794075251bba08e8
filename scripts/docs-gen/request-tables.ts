/** The tables of docs/reference/requests.md, made from the operations' descriptions. */
import type { JsonSchema, Properties } from '../../common/fields/message.js';
import { descriptions, txnMaps } from '../../common/operations/descriptions/all.js';
import { described, type Phrase, type Phrases, phraseText } from '../../common/operations/descriptions/description.js';
import { declarationOf, type Operation } from '../../common/operations/registry.js';
import { loopOperations } from '../../common/operations/loops.js';
import { isOperation } from '../../transport/subjects.js';
import { mapValues, requestProperties } from '../../transport/wire/json-schema.js';
import { errorPhrases } from './asyncapi/schemas.js';

const code = (text: string): string => `\`${text}\``;

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;
  return [line(head), `|${'---|'.repeat(head.length)}`, ...rows.map(line)].join('\n');
}

/** Adds what the phrase leaves to the schema: that the field is a flag, its words, or the fields inside it. */
function meaningOf({ description, type, enum: words, properties }: JsonSchema): string {
  if (type === 'boolean') return `if true, ${description}`;
  if (words !== undefined) return `${description} (${words.map(code).join(', ')})`;
  if (properties === undefined) return `${description}`;
  const inner = Object.entries(properties).map(([name, schema]) => `${code(name)}: ${meaningOf(schema)}`);
  return [description, ...inner].join('<br>– ');
}

const requestOf = (name: Operation | 'watch.create'): Properties =>
  described(requestProperties(name), descriptions[name].request);

/** The page explains these fields once, for all operations. */
const SELECTING = ['key', 'range_end', 'prefix', 'ranges'];

/** A shorter meaning is easier to read again than to look up in an earlier row. */
const REPEATED_LENGTH_MAX = 30;

/** Names each field, and adds its meaning unless the page or its table has explained it. `said` grows by these. */
function fieldList(meanings: Readonly<Record<string, string>>, said: Map<string, string>, label = code): string {
  const explained = 'range_end' in meanings ? [...SELECTING, 'ttl_ms'] : ['ttl_ms'];
  return Object.entries(meanings)
    .map(([name, meaning]) => {
      const isRepeated = said.get(name) === meaning && meaning.length > REPEATED_LENGTH_MAX;
      said.set(name, meaning);
      if (explained.includes(name)) return label(name);
      return `${label(name)}: ${isRepeated ? 'as above' : meaning}`;
    })
    .join('<br>');
}

/** For each column of a table, the last meaning of each field. */
type Said = Readonly<Record<'request' | 'response', Map<string, string>>>;

function operationRow(op: Operation, said: Said): readonly string[] {
  const { summary, response } = descriptions[op];
  const { variantOf } = declarationOf(op);
  const label = (name: string): string => (variantOf?.selectedBy.includes(name) ? `**${code(name)}**` : code(name));
  return [
    `${code(op)}${variantOf ? `, sent to ${code(variantOf.name)}` : ''}<br>${summary}`,
    fieldList(mapValues(requestOf(op), meaningOf), said.request, label),
    fieldList(mapValues<Phrase, string>(response, phraseText), said.response),
  ];
}

function operationTable(operations: readonly Operation[]): string {
  const said: Said = { request: new Map(), response: new Map() };
  const rows = operations.map((op) => operationRow(op, said));
  return table(['operation', 'fields', 'response'], rows);
}

/** For administrative operations, which few programs send: only the names of the request's fields. */
function operationList(operations: readonly Operation[]): string {
  const lines = operations.map((op) => {
    const fields = Object.keys(requestOf(op)).map(code).join(', ');
    return `- ${code(op)}${fields === '' ? '' : ` (${fields})`}: ${descriptions[op].summary}`;
  });
  return lines.join('\n');
}

const operationsOf = (...groups: readonly string[]): readonly Operation[] =>
  Object.keys(descriptions)
    .filter(isOperation)
    .filter((op) => groups.some((group) => op.startsWith(`${group}.`)));

function fieldTable(heading: string, phrases: Phrases): string {
  const rows = Object.entries(phrases)
    .filter(([name]) => !SELECTING.includes(name))
    .map(([name, phrase]) => [code(name), phraseText(phrase)]);
  return table([heading, 'meaning'], rows);
}

/** By the mark in the document. */
export const requestTables: Readonly<Record<string, () => string>> = {
  'error fields': () => fieldTable('field', errorPhrases),
  'repeated requests': () => operationTable(loopOperations.map(({ name }) => name)),
  'key requests': () => operationTable(operationsOf('kv')),
  'comparison fields': () => fieldTable('field', mapValues(txnMaps.Compare, meaningOf)),
  'lease requests': () => operationTable(operationsOf('lease')),
  'lock requests': () => operationTable(operationsOf('lock', 'election')),
  'watch fields': () => fieldTable('field of `watch.create`', mapValues(requestOf('watch.create'), meaningOf)),
  'watch requests': () => operationTable(operationsOf('watch')),
  'cluster requests': () => operationList(operationsOf('cluster', 'maintenance')),
  'auth requests': () => operationList(operationsOf('auth')),
};
