/** The key browser's conversions: keys, values and drafts keep their bytes, and what is drawn is bounded. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { diffValues } from '../../client/index.js';
import { shownDifference } from '../../inspector/keys/diff-lines.js';
import { keyBytes, keyText } from '../../inspector/keys/key-text.js';
import { encodeEditable, editableOf, withText } from '../../inspector/page/model/editable.js';
import { withFolder } from '../../inspector/page/model/key-paths.js';
import { hexDump, indentJson, textPart } from '../../inspector/page/model/value-formats.js';
import { concatBytes, fromText } from '../../common/base/bytes.js';

const texts = ['', 'a', '/', ' ', '\\', 'x41', '\r', '\n', '‹CR›', '\ufeff', '😀', '\0'];
const pieces = [...texts.map(fromText), Uint8Array.of(0xc3), Uint8Array.of(0xed, 0xa0, 0x80)];
const samples = pieces.flatMap((a) => pieces.flatMap((b) => pieces.map((c) => concatBytes([a, b, c]))));

test('a key’s spelling gives its bytes back, and begins with the spelling of its folder', () => {
  for (const key of samples) {
    assert.deepEqual([...keyBytes(keyText(key))], [...key]);
    assert.ok(keyText(key).startsWith(keyText(key.subarray(0, key.lastIndexOf(0x2f) + 1))));
  }
  assert.equal(keyText(fromText('C:\\tür 1 /\u202e')), 'C:\\tür 1\\x20/\\xe2\\x80\\xae');
});

test('a draft has no carriage return for a text area to lose, and gives the same bytes back', () => {
  for (const value of samples) {
    const editable = editableOf(value);
    assert.ok(editable.format !== 'bytes' && !editable.text.includes('\r'));
    assert.deepEqual(encodeEditable(editable), value);
  }
  assert.equal(editableOf(new Uint8Array(300_000)).format, 'bytes');
  for (const text of ['0 a', 'zz']) assert.ok(encodeEditable({ format: 'hex', text }) instanceof Error);
});

test('pasting puts exactly the given text in place of the selection', () => {
  const paste = (value: string, start: number, end: number, given: string) => {
    const before = editableOf(fromText(value));
    assert.ok(before.format === 'text');
    const { editable, caret } = withText(before, start, end, given);
    return [Buffer.from(encodeEditable(editable) as Uint8Array).toString(), caret];
  };
  assert.deepEqual(paste('', 0, 0, 'a\r\nb'), ['a\r\nb', 3]);
  assert.deepEqual(paste('a\nb', 2, 2, 'x\r\n'), ['a\nx\r\nb', 8]);
  assert.deepEqual(paste('\ufeffa\r\nb\r\n', 2, 2, 'x\n'), ['\ufeffa\r\nx\nb\r\n', 8]);
  assert.deepEqual(paste('\ufeffa\r\n', 0, 2, 'x\n'), ['x\n', 2]);
});

test('indenting JSON changes only its white space', () => {
  const value = { 'a, [ ]': ['\\', '": {', [], {}, { b: null }] };
  assert.equal(indentJson(JSON.stringify(value, null, '\t')), JSON.stringify(value, null, 2));
  assert.equal(indentJson('[9007199254740993,1.0,1e999]'), '[\n  9007199254740993,\n  1.0,\n  1e999\n]');
  assert.ok(indentJson('['.repeat(5000) + ']'.repeat(5000)).length < 400_000);
});

test('the parts of a value keep characters whole, and offsets true', () => {
  assert.deepEqual([textPart('a😀b', 0, 2), textPart('a😀b', 1, 2)], ['a😀', 'b']);
  assert.match(hexDump(Uint8Array.of(0x41, 0xff), 8192), /^00002000 {2}41 ff +A\.$/);
});

test('a large difference is cut, and a long line shows where it differs', () => {
  const many = shownDifference(diffValues(null, 'line\n'.repeat(1000)));
  assert.deepEqual([many.lines.length, many.omitted], [600, 401]);
  const long = 'x'.repeat(5000);
  const { lines } = shownDifference(diffValues(`${long}old${long}`, `${long}new${long}`));
  assert.deepEqual(
    lines.map(({ text }) => text.replaceAll('x', '')),
    ['line 1', '…old…', '…new…'],
  );
  assert.equal(shownDifference(diffValues('a', 'a\n')).lines.at(-1)?.text, 'a‹LF›');
});

test('too many open folders close the oldest, but not one that holds others', () => {
  const inner = Array.from({ length: 30 }, (_, n) => `a/${n}/`);
  assert.deepEqual(inner.reduce(withFolder, ['a/']), ['a/', ...inner.slice(-23)]);
});
