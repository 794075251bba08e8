/** The selected key: its revisions and lease, its value, its history, and what may be done with it. */
import { useEffect, useMemo, useRef } from 'react';
import type { KeyFacts, LeaseFacts } from '../../keys/protocol.js';
import { countdownText } from '../model/format.js';
import { shortPath } from '../model/key-paths.js';
import { ActionButton } from '../action-button.js';
import { linkTo } from '../route.js';
import { draftOf, keyEdits } from './drafts.js';
import { Editor } from './editor.js';
import { useEdit } from './edits.js';
import { History } from './history.js';
import { useLive, useRead } from './live.js';
import { DeleteQuestion, RestoreQuestion } from './questions.js';
import { ValueView } from './value-view.js';
import { CopyButton, Problem } from './widgets.js';

export function KeyPanel({ path }: { readonly path: string }) {
  const { polls, stale } = useLive();
  // Read at each poll, since a lease's time changes without a new revision.
  const { result: facts, failure } = useRead('facts', { key: path, stale }, polls);
  const heading = useRef<HTMLHeadingElement>(null);
  useEffect(() => void heading.current?.scrollIntoView({ block: 'nearest' }), []);
  return (
    <section className="panel key-panel" aria-label="Selected key">
      <div className="bar">
        <h2 ref={heading} className="code" tabIndex={-1}>
          {shortPath(path, 300)}
        </h2>
        <span className="bar">
          <CopyButton label="Copy key" text={path} />
          <CopyButton label="Copy link" text={location.href.replace(/#.*/, '') + linkTo({ prefix: '', key: path })} />
        </span>
      </div>
      <Problem text={failure?.error} />
      {facts !== undefined && <KeyContent path={path} facts={facts} refocus={() => heading.current?.focus()} />}
    </section>
  );
}

interface ContentProps {
  readonly path: string;
  readonly facts: KeyFacts;
  /** Moves the focus to the heading when the focused control disappears. */
  readonly refocus: () => void;
}

function KeyContent({ path, facts, refocus }: ContentProps) {
  const { editable, stale } = useLive();
  const { result: stored, failure } = useRead('value', { key: path, stale }, facts.modRevision);
  const bytes = useMemo(() => Uint8Array.fromBase64(stored?.value ?? ''), [stored]);
  const edit = useEdit(keyEdits, path);
  const { plan } = edit;
  const isDrafting = plan?.kind === 'draft';
  const hadPlan = useRef(false);
  useEffect(() => {
    if (hadPlan.current && plan === undefined && document.activeElement === document.body) refocus();
    hadPlan.current = plan !== undefined;
  });
  // Writes are guarded by the revision of the value on screen, which may be behind the facts.
  const seen = stored?.modRevision ?? 0;
  // The history may be one poll ahead of the value, and the user has seen its revisions too.
  const putBack = (to: number, newest: number): void =>
    keyEdits.open(path, { kind: 'restore', seen: Math.max(seen || facts.revision, newest), to, withoutLease: false });
  const mayEdit = editable && !isDrafting;
  return (
    <>
      <div className="bar">
        {facts.modRevision === 0 ? <p className="space">This key does not currently exist.</p> : <Facts {...facts} />}
        {mayEdit && seen > 0 && (
          <span className="bar">
            <ActionButton onClick={() => keyEdits.open(path, draftOf(path, seen, bytes))}>Edit</ActionButton>
            <ActionButton className="danger" onClick={() => keyEdits.open(path, { kind: 'delete', seen })}>
              Delete
            </ActionButton>
          </span>
        )}
      </div>
      <p className="written" role="status">
        {edit.phase === 'closed' && edit.notice}
      </p>
      {edit.phase !== 'closed' && (
        <>
          {plan?.kind === 'draft' && <Editor path={path} edit={edit} draft={plan} />}
          {plan?.kind === 'delete' && <DeleteQuestion path={path} facts={facts} edit={edit} {...plan} />}
          {plan?.kind === 'restore' && <RestoreQuestion path={path} facts={facts} edit={edit} {...plan} />}
        </>
      )}
      <Problem text={failure?.error} />
      {seen > 0 && <ValueView path={path} bytes={bytes} />}
      {(stored ?? failure) !== undefined && (
        <History path={path} facts={facts} putBack={mayEdit ? putBack : undefined} />
      )}
    </>
  );
}

function Facts({ modRevision, createRevision, version, lease }: KeyFacts) {
  const rows = {
    'Mod revision': modRevision,
    'Create revision': createRevision,
    Version: version,
    Lease: lease === null ? 'none' : <Lease {...lease} />,
  };
  return (
    <dl className="key-facts">
      {Object.entries(rows).map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

function Lease({ id, time }: LeaseFacts) {
  return (
    <span className="bar">
      <code>{id}</code>
      {time !== null && <meter aria-label="Time left" max={time.granted_ms} value={time.remaining_ms} />}
      {time === null
        ? 'time left unknown'
        : `${countdownText(time.remaining_ms)} left of ${countdownText(time.granted_ms)}`}
    </span>
  );
}
