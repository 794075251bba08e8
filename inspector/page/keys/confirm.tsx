/** The dialog that confirms a write, and stays until its outcome has been told. */
import { type ReactNode, useEffect, useRef } from 'react';
import { ActionButton } from '../action-button.js';
import type { OpenEdit } from './edits.js';
import { Problem } from './widgets.js';

interface Props {
  readonly title: string;
  readonly edit: OpenEdit;
  /** The button that writes. Undefined if the write has become impossible. */
  readonly action: string | undefined;
  readonly isDanger?: boolean;
  /** Ends the sentence "It may have been …". */
  readonly done: string;
  /** In place of the server's text. */
  readonly refusal?: string | undefined;
  readonly write: () => void;
  readonly close: () => void;
  readonly children: ReactNode;
}

export function Confirm({ title, edit, action, isDanger, done, refusal, write, close, children }: Props) {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => {
    const element = dialog.current;
    element?.showModal();
    // A hidden dialog that stayed modal would block the other view.
    return () => element?.close();
  }, []);
  const isSending = edit.phase === 'sending';
  const isOver = edit.phase === 'conflict' || action === undefined;
  return (
    <dialog
      ref={dialog}
      aria-label={title}
      closedby={isSending ? 'none' : 'closerequest'}
      onCancel={(event) => isSending && event.preventDefault()}
      onClose={close}
    >
      <div className="stack">
        <h2>{title}</h2>
        {children}
        {edit.phase === 'refused' && <Problem text={refusal ?? `Refused: ${edit.failure.error}`} />}
        <Problem text={doubtIn(edit, done)} />
      </div>
      <form method="dialog">
        {!isSending && (
          <ActionButton type="submit">{isOver || edit.doubt !== undefined ? 'Close' : 'Cancel'}</ActionButton>
        )}
        {(isSending || !isOver) && (
          <ActionButton className={isDanger ? 'danger' : 'strong'} isBusy={isSending} onClick={write}>
            {isSending ? 'Writing…' : action}
          </ActionButton>
        )}
      </form>
    </dialog>
  );
}

/** What is known of a write that has not plainly succeeded or been refused. */
function doubtIn({ phase, doubt }: OpenEdit, done: string): string | undefined {
  if (phase === 'conflict') {
    const news =
      doubt === undefined
        ? 'Nothing was written: it has changed since you saw it.'
        : `It has changed since you saw it, so your earlier attempt may have ${done} it.`;
    return `${news} Close this dialog to see the change.`;
  }
  if (doubt === undefined || phase === 'sending') return undefined;
  return `The outcome is unknown: it may have been ${done} (${doubt}). It is safe to try again.`;
}
