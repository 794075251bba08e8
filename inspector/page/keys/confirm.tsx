/** Confirms a delete or a restore. The write is guarded by the revision seen when the dialog opened. */
import { useEffect, useRef } from 'react';
import { shortPath } from '../model/key-paths.js';
import { useWrite } from './use-write.js';
import { Difference, Problem } from './widgets.js';

export interface Intent {
  readonly seen: number;
  /** The revision to restore. If it is absent, the key is deleted. */
  readonly to?: number;
}

interface Props extends Intent {
  readonly path: string;
  readonly written: (notice: string) => void;
  readonly closed: () => void;
}

export function Confirm({ path, seen, to, written, closed }: Props) {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => {
    const element = dialog.current;
    element?.showModal();
    // A hidden dialog that stayed modal would block the other view.
    return () => element?.close();
  }, []);
  const { write, isBusy, conflict, failure } = useWrite(({ revision }) => {
    dialog.current?.close();
    written(to === undefined ? `Deleted at revision ${revision}.` : `Restored revision ${to} as revision ${revision}.`);
  });
  // A key that was registered again has a live lease, which it must not lose.
  const withoutLease = failure?.code === 'NotFound' && !failure.error.includes('registered again');
  const [title, action] =
    to === undefined
      ? ['Delete this key?', 'Delete']
      : [`Restore revision ${to}?`, withoutLease ? 'Restore without a lease' : 'Restore'];
  const confirm = (): void =>
    to === undefined ? write('delete', { key: path, seen }) : write('undo', { key: path, seen, to, withoutLease });
  return (
    <dialog ref={dialog} aria-label={title} onClose={closed}>
      <div className="stack">
        <h2>{title}</h2>
        <code>{shortPath(path, 200)}</code>
        <p className="hint">
          {to === undefined
            ? 'You can restore it from its history until the next compaction.'
            : 'This writes a new revision with the old value and lease. The changes:'}
        </p>
        {to !== undefined && <Difference path={path} from={seen} to={to} />}
        <Problem
          text={
            withoutLease
              ? 'The lease has expired or was revoked. Without a lease, the key stays until it is deleted.'
              : failure?.error
          }
        />
        <Problem
          text={conflict && 'Nothing was written: someone else changed the key. Close this dialog to see the change.'}
        />
      </div>
      <form method="dialog">
        <button type="submit">{conflict === undefined ? 'Cancel' : 'Close'}</button>
        {conflict === undefined && (
          <button type="button" className={to === undefined ? 'danger' : 'strong'} onClick={confirm}>
            {isBusy ? 'Writing…' : action}
          </button>
        )}
      </form>
    </dialog>
  );
}
