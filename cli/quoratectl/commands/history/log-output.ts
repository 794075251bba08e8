/** A key's changes in each output format. */
import { textOfValue } from '../../../../client/history/diff-values.js';
import type { Difference, HistoryResponse, KeyChange } from '../../../../client/history-types.js';
import { sizeText } from '../../../../common/text/amounts.js';
import { omitEmpty } from '../../go-format/json.js';
import { escapeControls, quoteText } from '../../go-format/quote.js';
import { leaseHex } from '../../output/format-lease.js';
import type { Output } from '../../output/printer.js';
import { field, headerFields, headerShape, hexDigits, pairFields, pairShape } from '../../output/response-parts.js';
import { differenceLines, differenceShape } from './difference.js';
import { actionOf } from '../../output/format-change.js';
import { momentText } from '../../../../common/text/moments.js';

interface Log extends HistoryResponse {
  /** By the position of the change. */
  readonly differences: readonly (Difference | undefined)[];
}

const PREVIEW_CHARACTERS = 100;
const PREVIEW_BYTES = 24;

/** The beginning of a value, on one line. */
function previewOf(value: Uint8Array, hex: boolean): string {
  const text = hex ? undefined : textOfValue(value);
  if (text === undefined)
    return hexDigits(value.subarray(0, PREVIEW_BYTES)) + (value.length > PREVIEW_BYTES ? '…' : '');
  // The cut may fall inside a surrogate pair.
  const beginning = text.slice(0, PREVIEW_CHARACTERS).replace(/\p{Cs}$/u, '');
  return escapeControls(beginning) + (text.length > PREVIEW_CHARACTERS ? '…' : '');
}

const timeText = ({ time, late }: KeyChange): string =>
  time === undefined ? '' : momentText(time.getTime()) + (late === true ? ' at the latest' : '');

/** When and by whom, as far as that is known. */
export function stampWords(change: KeyChange | undefined): string[] {
  if (change?.time === undefined) return [];
  return [timeText(change), ...(change.user === undefined ? [] : [`by ${escapeControls(change.user)}`])];
}

export const stampShape = ({ time, late, user }: Partial<KeyChange>) => ({
  time: time?.toISOString(),
  time_ms: time?.getTime(),
  late,
  user,
});

const stampFields = ({ time, late = false, user = '' }: Partial<KeyChange>) =>
  time === undefined
    ? []
    : [field('Time', quoteText(time.toISOString())), field('Late', late), field('User', quoteText(user))];

function changeLines(change: KeyChange, difference: Difference | undefined, hex: boolean): string[] {
  const { modRevision, version, value, lease } = change.kv;
  const title = [`revision ${modRevision}: ${actionOf(change)}`];
  if (change.type === 'put') title.push(`version ${version}`, sizeText(value.length));
  if (lease !== 0n) title.push(`lease ${leaseHex(lease)}`);
  title.push(...stampWords(change));
  const preview = value.length === 0 ? [] : [previewOf(value, hex)];
  const body = difference === undefined ? preview : differenceLines(difference);
  return [title.join(', '), ...body.map((line) => `    ${line}`)];
}

function rowOf(change: KeyChange): string[] {
  const { modRevision, version, value, lease } = change.kv;
  const cells = [String(version), lease === 0n ? '' : leaseHex(lease), sizeText(value.length), previewOf(value, false)];
  return [String(modRevision), actionOf(change), ...(change.type === 'put' ? cells : cells.fill(''))];
}

export const logOutput: Output<Log> = {
  simple: ({ events, differences }, hex) => events.flatMap((change, n) => changeLines(change, differences[n], hex)),
  table: ({ events }) => {
    const titles = ['REVISION', 'ACTION', 'VERSION', 'LEASE', 'SIZE', 'VALUE'];
    if (events.every(({ time }) => time === undefined)) return { titles, rows: events.map(rowOf) };
    const rows = events.map((change) => [...rowOf(change), timeText(change), escapeControls(change.user ?? '')]);
    return { titles: [...titles, 'TIME', 'USER'], rows };
  },
  json: ({ header, events, differences, more, nextRevision, compactRevision }) => ({
    header: headerShape(header),
    events: events.map(({ type, kv, cause, ...stamp }, n) => ({
      type,
      kv: pairShape(kv),
      cause,
      ...stampShape(stamp),
      difference: differences[n] && differenceShape(differences[n]),
    })),
    ...omitEmpty({ more, next_revision: nextRevision, compact_revision: compactRevision }),
  }),
  fields: ({ header, events, more, nextRevision, compactRevision }, hex) => [
    ...headerFields(header, hex),
    ...events.flatMap(({ type, kv, cause, ...stamp }) => [
      field('Type', type.toUpperCase()),
      field('Cause', quoteText(cause)),
      ...stampFields(stamp),
      ...pairFields('', kv, hex),
    ]),
    field('More', more),
    field('NextRevision', nextRevision),
    field('CompactRevision', compactRevision),
  ],
};
