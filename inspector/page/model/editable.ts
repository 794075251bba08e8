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

export interface EditableText {
  readonly format: 'text';
  readonly text: string;
  readonly bom: boolean;
  /** With `mixed` line ends, each carriage return is written as ‹CR›. */
  readonly ends: 'lf' | 'crlf' | 'mixed';
}

export type Editable =
  | EditableText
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
  return fromText(realText(editable, 0, editable.text.length));
}

/** What a part of the text stands for. The byte order mark belongs to the whole. */
export function realText({ text, bom, ends }: EditableText, start: number, end: number): string {
  const part = (bom && end - start === text.length ? BOM : '') + text.slice(start, end);
  return ends === 'crlf' ? part.replaceAll('\n', '\r\n') : ends === 'mixed' ? part.replaceAll('‹CR›', '\r') : part;
}

/** Replaces a part of the text with exactly `given`. `caret` is the position after that, if the result is text. */
export function withText(before: EditableText, start: number, end: number, given: string) {
  const { length } = before.text;
  const bare = { ...before, bom: false };
  const bom = before.bom && end - start < length ? BOM : '';
  const tail = realText(bare, end, length);
  const editable = editableOf(fromText(bom + realText(bare, 0, start) + given + tail));
  if (editable.format !== 'text') return { editable, caret: 0 };
  const shownTail = tail.replaceAll('\r', editable.ends === 'mixed' ? '‹CR›' : '');
  return { editable, caret: editable.text.length - shownTail.length };
}

function readHex(text: string): Uint8Array | Error {
  const wrong = text.split(/\s+/).find((word) => word.length % 2 === 1 || /[^\da-f]/i.test(word));
  if (wrong !== undefined)
    return new Error(`“${wrong.slice(0, 20)}” is not hex: write two digits per byte, such as 0a ff.`);
  return Uint8Array.fromHex(text.replace(/\s/g, ''));
}
