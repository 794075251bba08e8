/** The form for a key that does not exist yet. */
import { EMPTY } from '../../../common/base/bytes.js';
import type { WriteOutcome } from '../../keys/protocol.js';
import { folderOf } from '../model/key-paths.js';
import { navigate, useRoute } from '../route.js';
import { draftOf, useDraft } from './drafts.js';
import { Editor } from './editor.js';

/** The new key is prefilled with the folder of `near`. */
export function NewKey({ near, leave }: { readonly near: string; readonly leave: () => void }) {
  const { prefix } = useRoute();
  const [draft = draftOf(folderOf(near), 0, EMPTY), setDraft] = useDraft('');
  const close = (outcome?: WriteOutcome): void => {
    setDraft(undefined);
    leave();
    if (outcome !== undefined) navigate({ key: outcome.key, prefix: outcome.key.startsWith(prefix) ? prefix : '' });
  };
  return (
    <section className="panel key-panel" aria-label="New key">
      <h2>New key</h2>
      <Editor draft={draft} change={setDraft} close={close}>
        <label className="stack">
          <b>Key</b>
          <input
            className="stored code"
            required
            autoFocus
            spellCheck={false}
            autoCapitalize="off"
            value={draft.key}
            onChange={({ target }) => setDraft({ ...draft, key: target.value, isChanged: true })}
          />
        </label>
        <p className="hint">
          A slash makes a folder. Write any byte as <code>\xff</code>.
        </p>
      </Editor>
    </section>
  );
}
