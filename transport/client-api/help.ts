/** The text that `CLUSTER.help` responds with. It is made from the descriptions alone, so it reveals no data. */
import { toText } from '../../common/base/bytes.js';
import type { QuorateError } from '../../common/api/errors.js';
import type { JsonSchema, Properties } from '../../common/fields/message.js';
import { descriptions, txnMaps } from '../../common/operations/descriptions/all.js';
import { described, phraseText } from '../../common/operations/descriptions/description.js';
import { declarations, variantAt } from '../../common/operations/registry.js';
import { loopOperations } from '../../common/operations/loops.js';
import type { Self } from '../ports/peers.js';
import {
  clusterSubject,
  type Endpoint,
  helpSubject,
  LEADER_ENDPOINTS,
  MEMBER_ENDPOINTS,
  memberSubject,
  OPERATIONS,
} from '../subjects.js';
import { requestProperties } from '../wire/json-schema.js';
import { unknownOperation } from './unknown-operation.js';

const QUESTION_BYTES_MAX = 128;

/** As many as fit on a screen of 24 lines. */
const EVERYDAY: readonly Endpoint[] = [
  'kv.put',
  'kv.range',
  'kv.delete',
  'kv.txn',
  'kv.history',
  'watch.create',
  'lease.grant',
  'lease.keepalive',
  'lease.revoke',
  'lock.lock',
  'lock.unlock',
  'election.campaign',
  'election.leader',
  'election.resign',
  'cluster.list',
  'maintenance.status',
];

/** These operations can outlast the five seconds of `nats req`, and then win a lock for a caller that is gone. */
const WAITING: readonly Endpoint[] = declarations.filter(({ blocks }) => blocks).map(({ name }) => name);

/** Each member gives its own result. */
const PER_MEMBER: readonly Endpoint[] = ['maintenance.status', 'maintenance.hashkv', 'maintenance.defragment'];

const NAMES = Object.keys(descriptions) as Endpoint[];
/** A *variant* has no subject of its own. It is sent to its base operation, with a field that selects it. */
const baseOf = (name: Endpoint) => loopOperations.find((each) => each.name === name)?.variantOf;
const endpointOf = (name: Endpoint): Endpoint => (baseOf(name)?.name ?? name) as Endpoint;
const groupOf = (name: string): string => name.replace(/\..*/, '');

/** The question is empty, or names an operation or a group such as `lease`. An unknown name gets an error. */
export function helpText(self: Self, question: Uint8Array): string | QuorateError {
  const asked = nameIn(self, question);
  if (asked === '' || asked === 'help') return overview(self);
  const name = NAMES.find((each) => each === asked);
  if (name !== undefined) return operationHelp(self, name);
  const group = NAMES.filter((each) => groupOf(each) === asked);
  if (group.length > 0) return [...summaries(group), '', moreHelp(self, group[0] ?? 'kv.put')].join('\n');
  return unknownOperation(self.cluster_name, asked) ?? overview(self);
}

/** Also takes a whole subject, a name in quotes, and a name as service discovery writes it. `{}` counts as empty. */
function nameIn({ cluster_name }: Self, question: Uint8Array): string {
  const text = toText(question.subarray(0, QUESTION_BYTES_MAX)) ?? '';
  const word = text.trim().replace(/^"(.*)"$|^\{\}$/, '$1');
  const isSubject = word.startsWith(`${cluster_name}.`) && !NAMES.includes(word as Endpoint);
  const name = isSubject ? word.slice(cluster_name.length + 1) : word;
  return name.toLowerCase().replace('-', '.');
}

function overview(self: Self): string {
  const groups = new Set(OPERATIONS.map(groupOf));
  return [
    `Send JSON to ${self.cluster_name}.OPERATION, for example:`,
    `  ${exampleCommand(self, 'kv.put')}`,
    '',
    ...summaries(EVERYDAY),
    '',
    moreHelp(self, 'kv.txn'),
    `All operations of a group: nats req ${helpSubject(self.cluster_name)} lease`,
    `Groups: ${[...groups].join(' ')}`,
  ].join('\n');
}

const moreHelp = ({ cluster_name }: Self, name: Endpoint): string =>
  `Fields and an example:     nats req ${helpSubject(cluster_name)} ${name}`;

/** A variant is listed under the subject that takes it. */
function summaries(names: readonly Endpoint[]): readonly string[] {
  const label = (name: Endpoint): string => {
    const base = baseOf(name);
    return base === undefined ? name : `${base.name} with ${base.selectedBy[0]}`;
  };
  return columns(names.map((name) => [label(name), descriptions[name].summary]));
}

function operationHelp(self: Self, name: Endpoint): string {
  const variant = variantAt(name)?.name;
  const own = sections(self, name);
  return (variant === undefined ? own : [...own, '', ...sections(self, variant)]).join('\n').replaceAll('`', '"');
}

function sections(self: Self, name: Endpoint): readonly string[] {
  const { summary, request, response } = descriptions[name];
  const selector = baseOf(name)?.selectedBy[0];
  const requestRows = fieldRows(described(requestProperties(name), request), '  ');
  const responseRows = Object.entries(response).map(([field, phrase]) => [`  ${field}`, phraseText(phrase)]);
  return [
    `${subjectOf(self, name)}${selector === undefined ? '' : ` with "${selector}"`}: ${summary}`,
    '',
    `  ${exampleCommand(self, name)}`,
    ...adviceOn(self, name),
    ...(requestRows.length > 0 ? ['', 'Request:', ...columns(requestRows)] : []),
    ...(responseRows.length > 0 ? ['', 'Response:', ...columns(responseRows)] : []),
  ];
}

function adviceOn({ cluster_name }: Self, name: Endpoint): readonly string[] {
  if (WAITING.includes(name)) {
    return ['', 'It gives up after Quorate-Timeout-Ms, 7 seconds by default. Keep that below your own timeout.'];
  }
  if (!PER_MEMBER.includes(name)) return [];
  return ['', `Any member may respond. To choose one, send it to ${memberSubject(cluster_name, 'NAME', name)}.`];
}

function subjectOf({ cluster_name, member }: Self, name: Endpoint): string {
  const endpoint = endpointOf(name);
  const isOfDownload = name === 'snapshot.read' || name === 'snapshot.end';
  if (isOfDownload) return memberSubject(cluster_name, 'MEMBER-FROM-BEGIN', endpoint);
  const isShared = LEADER_ENDPOINTS.includes(endpoint) || MEMBER_ENDPOINTS.includes(endpoint);
  return isShared ? clusterSubject(cluster_name, endpoint) : memberSubject(cluster_name, member.name, endpoint);
}

function exampleCommand(self: Self, name: Endpoint): string {
  const command = `nats req ${subjectOf(self, name)} '${JSON.stringify(descriptions[name].example)}'`;
  if (WAITING.includes(name)) return `${command} -H Quorate-Timeout-Ms:4000`;
  const isStream = name === 'watch.create' || name === 'inspect.start';
  return isStream ? `${command} --replies 0 --timeout 1h` : command;
}

type Row = readonly string[];

function fieldRows(properties: Properties, indent: string): readonly Row[] {
  return Object.entries(properties).flatMap(([name, schema]) => {
    const words = schema.enum === undefined ? '' : ` (${schema.enum.join(', ')})`;
    const row = [`${indent}${name}`, typeName(schema), `${schema.description}${words}`];
    return [row, ...fieldRows(innerFields(schema.items ?? schema), `${indent}  `)];
  });
}

function innerFields({ title, properties = {} }: JsonSchema): Properties {
  return title === 'Compare' || title === 'TxnOperation' ? txnMaps[title] : properties;
}

/** Of several types, the first is the usual one. */
const typeName = ({ type = 'string' }: JsonSchema): string => [type].flat()[0] ?? '';

function columns(rows: readonly Row[]): readonly string[] {
  const width = (column: number): number => Math.max(...rows.map((row) => row[column]?.length ?? 0));
  const padded = rows.map((row) => row.map((cell, column) => cell.padEnd(width(column))));
  return padded.map((row) => row.join('  ').trimEnd());
}
