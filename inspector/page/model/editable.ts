/**
 * Converts a value to a form that a text area can hold, and back to exactly the same bytes. A text area turns each
 * carriage return into a line feed, so carriage returns are removed or escaped first.
 */
import { fromText, hexPairs, toText } from '../../../common/base/bytes.js';
import { sizeText } from '../../../common/text/amounts.js';
import { rowsOf } from './value-formats.js';

/** Above these sizes, typing in a text area is too slow. */
const bytes_max = { text: 2 * 1024 * 1024, hex: 256 * 1024 };
const BOM = '\ufeff';

export type Editable =
  /** With `mixed` line ends, each carriage return is written as ‹CR›. */
  | { readonly format: 'text'; readonly text: string; readonly bom: boolean; readonly ends: 'lf' | 'crlf' | 'mixed' }
  | { readonly format: 'hex'; readonly text: string }
  /** Too large to type in. */
  | { readonly format: 'bytes'; readonly bytes: Uint8Array };

export function editableAs(format: 'text' | 'hex', bytes: Uint8Array): Editable | Error {
  if (bytes.length > bytes_max[format])
    return new Error(`At most ${sizeText(bytes_max[format])} can be edited as ${format}.`);
  if (format === 'hex') return { format, text: rowsOf(bytes, 16).map(hexPairs).join('\n') };
  const whole = toText(bytes);
  if (whole === undefined || whole.includes('\0')) return new Error('These bytes are not text: edit them as hex.');
  const bom = whole.startsWith(BOM);
  const text = bom ? whole.slice(1) : whole;
  if (!text.includes('\r')) return { format, text, bom, ends: 'lf' };
  if (!/\r(?!\n)|(?<!\r)\n/.test(text)) return { format, text: text.replaceAll('\r', ''), bom, ends: 'crlf' };
  if (text.includes('‹CR›'))
    return new Error('This text has both carriage returns and the literal ‹CR›: edit it as hex.');
  return { format, text: text.replaceAll('\r', '‹CR›'), bom, ends: 'mixed' };
}

export function editableOf(bytes: Uint8Array): Editable {
  for (const format of ['text', 'hex'] as const) {
    const editable = editableAs(format, bytes);
    if (!(editable instanceof Error)) return editable;
  }
  return { format: 'bytes', bytes };
}

export function encodeEditable(editable: Editable): Uint8Array | Error {
  if (editable.format === 'bytes') return editable.bytes;
  if (editable.format === 'hex') return readHex(editable.text);
  const { text, bom, ends } = editable;
  const ended =
    ends === 'crlf' ? text.replaceAll('\n', '\r\n') : ends === 'mixed' ? text.replaceAll('‹CR›', '\r') : text;
  return fromText(bom ? BOM + ended : ended);
}

function readHex(text: string): Uint8Array | Error {
  const wrong = text.split(/\s+/).find((word) => word.length % 2 === 1 || /[^\da-f]/i.test(word));
  if (wrong !== undefined)
    return new Error(`“${wrong.slice(0, 20)}” is not hex: write two digits per byte, such as 0a ff.`);
  return Uint8Array.fromHex(text.replace(/\s/g, ''));
}
