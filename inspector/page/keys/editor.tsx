/** The form that edits and saves a draft of a value. If the save is rejected, the draft is kept. */
import { type KeyboardEvent, type ReactNode, useMemo, useState } from 'react';
import { sizeText } from '../../../common/text/amounts.js';
import type { WriteOutcome } from '../../keys/protocol.js';
import { encodeEditable, type Editable, editableAs, editableOf } from '../model/editable.js';
import { shortPath } from '../model/key-paths.js';
import { jsonError } from '../model/value-formats.js';
import { ActionButton } from '../action-button.js';
import { linkTo } from '../route.js';
import { type Draft, keyEdits, NEW_KEY, put } from './drafts.js';
import type { OpenEdit } from './edits.js';
import { ValueField } from './value-field.js';
import { Choice, Difference, Problem } from './widgets.js';

/** The largest `--max-request-bytes`. */
const file_bytes_max = 32 * 1024 * 1024;

interface Props {
  /** The key under which the edit is kept. */
  readonly path: string;
  readonly edit: OpenEdit;
  readonly draft: Draft;
  /** Fields above the value. */
  readonly children?: ReactNode;
}

export function Editor({ path, edit, draft, children }: Props) {
  const [problem, setProblem] = useState('');
  const { key, seen, value } = draft;
  const isSending = edit.phase === 'sending';
  const conflict = edit.phase === 'conflict' ? edit.outcome : undefined;
  const setValue = (next: Editable | Error): void => {
    setProblem(next instanceof Error ? next.message : '');
    if (!(next instanceof Error)) keyEdits.change(path, { value: next, isChanged: true });
  };
  const save = (over: number): void => {
    const bytes = encodeEditable(value);
    setProblem(bytes instanceof Error ? bytes.message : '');
    if (bytes instanceof Error) return;
    keyEdits.change(path, { seen: over });
    const write = () => put(key, over, bytes);
    void keyEdits.send(path, write, (revision) => `Saved as revision ${revision}.`);
  };
  const onKeyDown = (event: KeyboardEvent<HTMLFormElement>): void => {
    if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) event.currentTarget.requestSubmit();
    if (event.key === 'Escape' && !draft.isChanged) keyEdits.close(path);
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
      <Sources value={value} setValue={setValue} isLocked={isSending} />
      {value.format !== 'bytes' && (
        <ValueField value={value} setValue={setValue} autoFocus={path !== NEW_KEY} readOnly={isSending} />
      )}
      {remark !== '' && <p className="hint">{remark}</p>}
      <Problem text={problem} />
      <Setback edit={edit} />
      {conflict !== undefined && <Conflict isNew={path === NEW_KEY} seen={seen} conflict={conflict} />}
      <div className="bar">
        {conflict === undefined || path === NEW_KEY ? (
          <ActionButton type="submit" className="strong" title="Ctrl+Enter" isBusy={isSending}>
            {isSending ? 'Saving…' : 'Save'}
          </ActionButton>
        ) : (
          <ActionButton key="overwrite" className="danger" onClick={() => save(conflict.revision)}>
            {conflict.revision === 0 ? 'Recreate without a lease' : `Overwrite revision ${conflict.revision}`}
          </ActionButton>
        )}
        {!isSending && <ActionButton onClick={() => keyEdits.close(path)}>{closingWord(edit, draft)}</ActionButton>}
      </div>
    </form>
  );
}

/** What may have been saved cannot be discarded or canceled. */
function closingWord({ phase, doubt }: OpenEdit, { isChanged }: Draft): string {
  if (doubt !== undefined && phase !== 'conflict') return 'Close';
  return isChanged ? 'Discard' : 'Cancel';
}

function Setback({ edit }: { readonly edit: OpenEdit }) {
  const { phase, doubt } = edit;
  if (phase === 'sending' || phase === 'conflict') return null;
  const unknown = `The outcome is unknown: your text may have been saved (${doubt}). Save again to be sure.`;
  if (phase !== 'refused') return <Problem text={doubt && unknown} />;
  const earlier = doubt === undefined ? '' : ' Your earlier text may have been saved.';
  return <Problem text={`Not saved: ${edit.failure.error.replace(/\.$/, '')}.${earlier}`} />;
}

interface SourcesProps {
  readonly value: Editable;
  readonly setValue: (next: Editable | Error) => void;
  readonly isLocked: boolean;
}

function Sources({ value, setValue, isLocked }: SourcesProps) {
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
      <Choice
        label="Edit as"
        options={{ text: 'Text', hex: 'Hex' }}
        chosen={value.format}
        choose={convert}
        isPossible={() => !isLocked}
      />
      <span className="space" />
      <label className="button small">
        Load a file
        <input
          type="file"
          disabled={isLocked}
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

interface ConflictProps {
  readonly isNew: boolean;
  readonly seen: number;
  readonly conflict: WriteOutcome;
}

function Conflict({ isNew, seen, conflict: { key, revision, ownRevision } }: ConflictProps) {
  const notSaved = ownRevision ? `Your earlier text was saved as revision ${ownRevision}. Not saved now` : 'Not saved';
  if (isNew) {
    return (
      <p className="problem" role="alert">
        {notSaved}: <a href={linkTo({ prefix: '', key })}>{shortPath(key, 80)}</a> already exists. Your draft is kept.
      </p>
    );
  }
  if (revision === 0) return <Problem text={`${notSaved}: someone else deleted the key. Your draft is kept.`} />;
  const from = ownRevision ?? seen;
  const text = `${notSaved}: the key was changed at revision ${revision}. Your draft is kept.`;
  if (from === 0) return <Problem text={text} />;
  return (
    <>
      <Problem text={`${text} The other change:`} />
      <Difference path={key} from={from} to={revision} />
    </>
  );
}
