/** A value as text, JSON or hex. A large one is drawn one part at a time. */
import { memo, useMemo, useState } from 'react';
import { toText } from '../../../common/base/bytes.js';
import { counted, grouped } from '../../../common/text/amounts.js';
import { saveFile } from '../browser.js';
import { folderOf } from '../model/key-paths.js';
import { hexDump, indentJson, isJsonDocument, textPart } from '../model/value-formats.js';
import { Choice, CopyButton, Visible } from './widgets.js';

const formats = { text: 'Text', json: 'JSON', hex: 'Hex' };
type Format = keyof typeof formats;
const part_length = { text: 32 * 1024, json: 32 * 1024, hex: 8 * 1024 };

interface Props {
  readonly path: string;
  readonly bytes: Uint8Array<ArrayBuffer>;
}

export const ValueView = memo(function ValueView({ path, bytes }: Props) {
  const text = useMemo(() => toText(bytes), [bytes]);
  const isJson = useMemo(() => text !== undefined && isJsonDocument(text), [text]);
  const [chosen, choose] = useState<Format | null>(null);
  const isPossible = (name: Format): boolean => name !== 'json' || isJson;
  const fitting = isJson ? 'json' : text === undefined || text.includes('\0') ? 'hex' : 'text';
  const format = chosen !== null && isPossible(chosen) ? chosen : fitting;
  const content = useMemo(() => {
    if (format === 'hex') return bytes;
    return format === 'json' ? indentJson(text ?? '') : (text ?? new TextDecoder().decode(bytes));
  }, [format, bytes, text]);
  // The key must not decide the file's extension, or opening the download could run it.
  const name = `${path.slice(folderOf(path).length).slice(0, 80) || 'value'}.${text === undefined ? 'bin' : 'txt'}`;
  const download = (): void => saveFile(name, new Blob([bytes], { type: 'application/octet-stream' }));
  return (
    <div className="stack">
      <div className="bar">
        <h3>Value</h3>
        <Choice label="Show as" options={formats} chosen={format} choose={choose} isPossible={isPossible} />
        <span className="hint space">
          {counted(bytes.length, 'byte')}
          {text === undefined && ', not UTF-8'}
        </span>
        <span className="bar">
          {text !== undefined && <CopyButton label="Copy" text={text} />}
          <button type="button" className="small" onClick={download}>
            Download
          </button>
        </span>
      </div>
      {bytes.length === 0 ? (
        <p className="hint">The value is empty.</p>
      ) : (
        <Parts key={format} format={format} content={content} />
      )}
    </div>
  );
});

function Parts({ format, content }: { readonly format: Format; readonly content: string | Uint8Array }) {
  const [typed, setTyped] = useState('1');
  const length = part_length[format];
  const parts = Math.ceil(content.length / length);
  const part = Math.max(1, Math.min(parts, Math.floor(Number(typed)))) - 1;
  const text =
    typeof content === 'string'
      ? textPart(content, part, length)
      : hexDump(content.subarray(part * length, (part + 1) * length), part * length);
  const step = (label: string, to: number) => (
    <button type="button" className="small" onClick={() => setTyped(String(((to + parts) % parts) + 1))}>
      {label}
    </button>
  );
  return (
    <>
      <pre key={part} className="stored code" data-format={format} role="group" aria-label="Value" tabIndex={0}>
        {format === 'json' ? <FieldNames json={text} /> : <Visible text={text} />}
      </pre>
      {parts > 1 && (
        <div className="bar hint">
          {step('Previous part', part - 1)}
          <input
            type="number"
            aria-label="Part"
            min={1}
            max={parts}
            value={typed}
            onChange={({ target }) => setTyped(target.value)}
          />
          of {grouped(parts)}
          {step('Next part', part + 1)}
        </div>
      )}
    </>
  );
}

/** Colours the names in indented JSON. */
const FieldNames = ({ json }: { readonly json: string }) =>
  json.split(/^( +"(?:[^"\\\n]|\\.)*")(?=:)/m).map((text, at) => (
    <span key={at} className={at % 2 === 1 ? 'key' : undefined}>
      <Visible text={text} />
    </span>
  ));
