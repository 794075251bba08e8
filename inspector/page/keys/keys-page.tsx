/** The key browser's page: the header, the search and tree, and the selected key or the form for a new key. */
import { type ClipboardEvent, useEffect, useRef, useState } from 'react';
import { EMPTY } from '../../../common/base/bytes.js';
import { counted } from '../../../common/text/amounts.js';
import { folderOf } from '../model/key-paths.js';
import { navigate, useRoute } from '../route.js';
import { Names, ThemeButton, Title } from '../title.js';
import { draftOf, keyEdits, NEW_KEY } from './drafts.js';
import { Editor } from './editor.js';
import { useEdit } from './edits.js';
import { KeyPanel } from './key-panel.js';
import { type Live, LiveContext, type Reading, useLive, usePolling } from './live.js';
import { focusTree } from './tree-keyboard.js';
import { Tree } from './tree.js';

const verdictLink = <a href="#cluster">Check the cluster’s health</a>;

export function KeysPage() {
  const reading = usePolling();
  const { result: live, failure } = reading;
  const isDenied = failure?.code === 'PermissionDenied';
  return (
    <>
      <KeysHeader {...(isDenied ? {} : reading)} />
      {live === undefined || isDenied ? (
        <main>
          <section className="nobody" role="status">
            <h2>{isDenied ? 'No access to keys' : 'Connecting to the cluster…'}</h2>
            <p>{failure?.error}</p>
            {failure !== undefined && !isDenied && verdictLink}
          </section>
        </main>
      ) : (
        <LiveContext value={live}>
          <Panes />
        </LiveContext>
      )}
    </>
  );
}

function KeysHeader({ result: live, failure }: Reading<Live>) {
  const [state, notice] =
    failure !== undefined
      ? ['○ stale', `Showing the last data read, and retrying: ${failure.error}`]
      : live?.stale
        ? ['○ no leader', 'No leader is reachable. These keys were read from a member that may be behind.']
        : ['● live', ''];
  return (
    <header>
      <div className="head">
        <Title current="keys" />
        {live !== undefined && (
          <>
            <Names cluster={live.cluster} caller={live.caller} />
            <span className={notice === '' ? 'moment live' : 'moment broken'} role="status">
              {state}
            </span>
            <span className="quiet totals">
              {counted(live.count, 'key')} at revision {live.revision}
              {live.editable ? '' : ' · read-only'}
            </span>
          </>
        )}
        <span className="space" />
        <ThemeButton />
      </div>
      {live !== undefined && notice !== '' && (
        <p className="notices trouble" role="alert">
          {notice} {verdictLink}
        </p>
      )}
    </header>
  );
}

function Panes() {
  const { editable } = useLive();
  const route = useRoute();
  const { prefix, key } = route;
  // Any navigation closes the form for a new key. Its draft is kept.
  const [creatingAt, setCreatingAt] = useState<object | null>(null);
  const create = useRef<HTMLButtonElement>(null);
  const begin = (): void => {
    keyEdits.open(NEW_KEY, draftOf(folderOf(key || prefix), 0, EMPTY));
    setCreatingAt(route);
  };
  const leave = (): void => {
    setCreatingAt(null);
    create.current?.focus();
  };
  return (
    <main className="keys">
      <section className="panel key-list" aria-label="All keys">
        <div className="bar">
          <Search prefix={prefix} />
          {editable && (
            <button type="button" ref={create} onClick={begin}>
              New key
            </button>
          )}
        </div>
        <Tree prefix={prefix} selected={key} />
      </section>
      {creatingAt === route ? <NewKey leave={leave} /> : key === '' ? <Help /> : <KeyPanel key={key} path={key} />}
    </main>
  );
}

function Search({ prefix }: { readonly prefix: string }) {
  const input = useRef<HTMLInputElement>(null);
  useEffect(() => {
    const focusOnSlash = (event: KeyboardEvent): void => {
      if (event.key !== '/' || (event.target as Element).closest('input, textarea, dialog') !== null) return;
      event.preventDefault();
      input.current?.focus();
      input.current?.select();
    };
    addEventListener('keydown', focusOnSlash);
    return () => removeEventListener('keydown', focusOnSlash);
  }, []);
  return (
    <input
      ref={input}
      type="search"
      aria-label="Search by prefix"
      placeholder="Search by prefix"
      spellCheck={false}
      autoCapitalize="off"
      autoComplete="off"
      value={prefix}
      onChange={({ target }) => navigate({ prefix: target.value })}
      onKeyDown={(event) => {
        if (event.nativeEvent.isComposing || (event.key !== 'ArrowDown' && event.key !== 'Enter')) return;
        event.preventDefault();
        if (event.key === 'ArrowDown') focusTree();
        else navigate({ key: prefix });
      }}
    />
  );
}

function Help() {
  const { editable } = useLive();
  return (
    <section className="panel key-help" aria-label="Help">
      <h2>Choose a key to see its value and history</h2>
      <p>
        <kbd>/</kbd> search · <kbd>↑</kbd> <kbd>↓</kbd> move · <kbd>→</kbd> <kbd>←</kbd> open and close ·{' '}
        <kbd>Enter</kbd> choose
      </p>
      <p>
        For a deleted key, search for its full name and press <kbd>Enter</kbd>.
      </p>
      {!editable && (
        <p>
          To change keys here, start <code>quorate inspect --keys edit</code>.
        </p>
      )}
    </section>
  );
}

/** The form for a key that does not exist yet. */
function NewKey({ leave }: { readonly leave: () => void }) {
  const { prefix } = useRoute();
  const edit = useEdit(keyEdits, NEW_KEY);
  useEffect(() => {
    if (edit.phase !== 'closed') return;
    leave();
    const key = edit.outcome?.key;
    if (key !== undefined) navigate({ key, prefix: key.startsWith(prefix) ? prefix : '' });
  });
  if (edit.phase === 'closed' || edit.plan.kind !== 'draft') return null;
  const draft = edit.plan;
  const setKey = (key: string): void => keyEdits.change(NEW_KEY, { key, isChanged: true });
  // The field would drop the line ends, or make them spaces.
  const paste = (event: ClipboardEvent<HTMLInputElement>): void => {
    const text = event.clipboardData.getData('text/plain');
    const field = event.currentTarget;
    if (field.readOnly || !/[\r\n]/.test(text)) return;
    event.preventDefault();
    const escaped = text.replaceAll('\r', '\\x0d').replaceAll('\n', '\\x0a');
    field.setRangeText(escaped, field.selectionStart ?? 0, field.selectionEnd ?? 0, 'end');
    setKey(field.value);
  };
  return (
    <section className="panel key-panel" aria-label="New key">
      <h2>New key</h2>
      <Editor path={NEW_KEY} edit={edit} draft={draft}>
        <label className="stack">
          <b>Key</b>
          <input
            className="stored code"
            required
            autoFocus
            spellCheck={false}
            autoCapitalize="off"
            value={draft.key}
            readOnly={edit.phase === 'sending'}
            onChange={({ target }) => setKey(target.value)}
            onPaste={paste}
          />
        </label>
        <p className="hint">
          A slash makes a folder. Write any byte as <code>\xff</code>.
        </p>
      </Editor>
    </section>
  );
}
