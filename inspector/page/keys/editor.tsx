/** The form that edits and saves a draft of a value. If the save is rejected, the draft is kept. */
import { type KeyboardEvent, type ReactNode, useMemo, useState } from 'react';
import { sizeText } from '../../../common/text/amounts.js';
import type { WriteOutcome } from '../../keys/protocol.js';
import { encodeEditable, type Editable, editableAs, editableOf } from '../model/editable.js';
import { shortPath } from '../model/key-paths.js';
import { jsonError } from '../model/value-formats.js';
import { linkTo } from '../route.js';
import type { Draft } from './drafts.js';
import { useWrite } from './use-write.js';
import { Choice, Difference, Problem } from './widgets.js';

/** The largest `--max-request-bytes`. */
const file_bytes_max = 32 * 1024 * 1024;

interface Props {
  readonly draft: Draft;
  readonly change: (draft: Draft) => void;
  /** Without an outcome, the draft was discarded. */
  readonly close: (outcome?: WriteOutcome) => void;
  /** Fields above the value. */
  readonly children?: ReactNode;
}

export function Editor({ draft, change, close, children }: Props) {
  const { write, isBusy, conflict, failure } = useWrite(close);
  const [problem, setProblem] = useState('');
  const { key, seen, value } = draft;
  const setValue = (next: Editable | Error): void => {
    setProblem(next instanceof Error ? next.message : '');
    if (!(next instanceof Error)) change({ ...draft, value: next, isChanged: true });
  };
  const save = (over: number): void => {
    const bytes = encodeEditable(value);
    setProblem(bytes instanceof Error ? bytes.message : '');
    if (!(bytes instanceof Error)) write('put', { key, seen: over, value: bytes.toBase64() });
  };
  const onKeyDown = (event: KeyboardEvent<HTMLFormElement>): void => {
    if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) event.currentTarget.requestSubmit();
    if (event.key === 'Escape' && !draft.isChanged) close();
  };
  const remark = useMemo(() => remarkOn(draft), [draft]);
  return (
    <form
      className="stack editor"
      aria-label="Draft"
      onKeyDown={onKeyDown}
      onSubmit={(event) => {
        event.preventDefault();
        save(seen);
      }}
    >
      {children}
      <Sources value={value} setValue={setValue} />
      {value.format !== 'bytes' && (
        <textarea
          className="stored code"
          aria-label="New value"
          rows={9}
          spellCheck={false}
          autoCapitalize="off"
          autoFocus={seen > 0}
          readOnly={isBusy}
          value={value.text}
          onChange={({ target }) => setValue({ ...value, text: target.value })}
        />
      )}
      {remark !== '' && <p className="hint">{remark}</p>}
      <Problem text={problem || failure?.error} />
      {conflict !== undefined && <Conflict seen={seen} conflict={conflict} />}
      <div className="bar">
        {conflict === undefined || seen === 0 ? (
          <button type="submit" className="strong" title="Ctrl+Enter">
            {isBusy ? 'Saving…' : 'Save'}
          </button>
        ) : (
          <button key="overwrite" type="button" className="danger" onClick={() => save(conflict.revision)}>
            {conflict.revision === 0 ? 'Recreate without a lease' : `Overwrite revision ${conflict.revision}`}
          </button>
        )}
        <button type="button" onClick={() => close()}>
          {draft.isChanged ? 'Discard' : 'Cancel'}
        </button>
      </div>
    </form>
  );
}

function Sources({
  value,
  setValue,
}: {
  readonly value: Editable;
  readonly setValue: (next: Editable | Error) => void;
}) {
  const convert = (format: 'text' | 'hex'): void => {
    const bytes = encodeEditable(value);
    setValue(bytes instanceof Error ? bytes : editableAs(format, bytes));
  };
  const load = async (file: File): Promise<Editable> => {
    if (file.size <= file_bytes_max) return editableOf(new Uint8Array(await file.arrayBuffer()));
    throw new Error(`${file.name} is too large: ${sizeText(file.size)} (limit ${sizeText(file_bytes_max)}).`);
  };
  return (
    <div className="bar">
      <h3>New value</h3>
      <Choice label="Edit as" options={{ text: 'Text', hex: 'Hex' }} chosen={value.format} choose={convert} />
      <span className="space" />
      <label className="button small">
        Load a file
        <input
          type="file"
          onChange={({ target }) => {
            const file = target.files?.[0];
            if (file !== undefined) load(file).then(setValue, setValue);
            target.value = '';
          }}
        />
      </label>
    </div>
  );
}

function remarkOn({ value, wasJson, isChanged }: Draft): string {
  if (value.format === 'hex') return '';
  if (value.format === 'bytes') {
    const size = sizeText(value.bytes.length);
    return isChanged
      ? `Loaded ${size}.`
      : `Too large to edit here (${size}). Download the value, edit it, and load the file.`;
  }
  const error = wasJson ? jsonError(value.text.replaceAll('‹CR›', ' ')) : undefined;
  return [
    error === undefined ? '' : `⚠ Invalid JSON: ${error}.`,
    { lf: '', crlf: 'Lines are saved with CRLF.', mixed: '‹CR› is saved as a carriage return.' }[value.ends],
    value.bom ? 'The byte order mark is kept.' : '',
  ]
    .join(' ')
    .trim();
}

function Conflict({ seen, conflict: { key, revision } }: { readonly seen: number; readonly conflict: WriteOutcome }) {
  if (seen === 0) {
    return (
      <p className="problem" role="alert">
        Not saved: <a href={linkTo({ prefix: '', key })}>{shortPath(key, 80)}</a> already exists. Your draft is kept.
      </p>
    );
  }
  if (revision === 0) return <Problem text="Not saved: someone else deleted the key. Your draft is kept." />;
  return (
    <>
      <Problem text={`Not saved: the key was changed at revision ${revision}. Your draft is kept. The other change:`} />
      <Difference path={key} from={seen} to={revision} />
    </>
  );
}
