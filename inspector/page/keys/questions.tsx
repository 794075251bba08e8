/** Asks before a key is deleted or restored. The write is guarded by the revision seen when the dialog opened. */
import type { KeyFacts, LockFacts } from '../../keys/protocol.js';
import { shortPath } from '../model/key-paths.js';
import { Confirm } from './confirm.js';
import { keyEdits } from './drafts.js';
import type { OpenEdit } from './edits.js';
import { call, useRead } from './live.js';
import { DiffLines, Problem } from './widgets.js';

interface Props {
  readonly path: string;
  readonly facts: KeyFacts;
  readonly edit: OpenEdit;
  readonly seen: number;
}

export function DeleteQuestion({ path, facts: { lock }, edit, seen }: Props) {
  const write = () => call('delete', { key: path, seen });
  return (
    <Confirm
      title="Delete this key?"
      edit={edit}
      action="Delete"
      isDanger
      done="deleted"
      write={() => void keyEdits.send(path, write, (revision) => `Deleted at revision ${revision}.`)}
      close={() => keyEdits.close(path)}
    >
      <code>{shortPath(path, 200)}</code>
      {lock === null ? (
        <p className="hint">You can restore it from its history until the next compaction.</p>
      ) : (
        <Problem text={`${warningOf(lock)} You cannot restore it here.`} />
      )}
    </Confirm>
  );
}

function warningOf(lock: LockFacts): string {
  const risk = 'Another program can then take over while this one is still working, so stop this one first.';
  if (lock.role === 'unknown') {
    const guess = 'This looks like a program’s key in a lock, an election or a task.';
    return `${guess} If it is a holder’s, deleting it frees the lock. ${risk}`;
  }
  return lock.role === 'holder'
    ? `${lock.who} holds “${lock.name}” with this key. Deleting it frees the lock. ${risk}`
    : `${lock.who} waits for “${lock.name}” with this key. Deleting it takes that program out of the queue.`;
}

export function RestoreQuestion(props: Props & { readonly to: number; readonly withoutLease: boolean }) {
  const { path, facts, edit, seen, to } = props;
  const difference = useRead('diff', { key: path, from: seen, to }, facts.compactRevision);
  const isGone = difference.failure?.code === 'OutOfRange';
  const failure = edit.phase === 'refused' ? edit.failure : undefined;
  // A key that was registered again has a live lease, which it must not lose.
  const hasLeaseEnded = failure?.code === 'NotFound' && !failure.error.includes('registered again');
  const withoutLease = props.withoutLease || hasLeaseEnded;
  const restore = (): void => {
    keyEdits.change(path, { withoutLease });
    const write = () => call('undo', { key: path, seen, to, withoutLease });
    void keyEdits.send(path, write, (revision) => `Restored revision ${to} as revision ${revision}.`);
  };
  const action = withoutLease ? 'Restore without a lease' : 'Restore';
  return (
    <Confirm
      title={`Restore revision ${to}?`}
      edit={edit}
      action={isGone ? undefined : action}
      done="restored"
      refusal={
        hasLeaseEnded
          ? 'The lease has expired or was revoked. Without a lease, the key stays until it is deleted.'
          : undefined
      }
      write={restore}
      close={() => keyEdits.close(path)}
    >
      <code>{shortPath(path, 200)}</code>
      {isGone ? (
        <Problem text={`It can no longer be restored: ${difference.failure?.error}.`} />
      ) : (
        <>
          <p className="hint">This writes a new revision with the old value and lease. The changes:</p>
          <DiffLines {...difference} />
        </>
      )}
    </Confirm>
  );
}
