/** Unsaved edits. They are kept while the user looks at other keys, and the browser warns before it drops them. */
import { useState } from 'react';
import { type Editable, editableOf } from '../model/editable.js';
import { isJsonDocument } from '../model/value-formats.js';

export interface Draft {
  readonly key: string;
  /** The mod revision that the draft began with; 0 for a new key. */
  readonly seen: number;
  readonly value: Editable;
  readonly wasJson: boolean;
  readonly isChanged: boolean;
}

const drafts = new Map<string, Draft>();

addEventListener('beforeunload', (event) => {
  if (drafts.size > 0) event.preventDefault();
});

export function draftOf(key: string, seen: number, bytes: Uint8Array): Draft {
  const value = editableOf(bytes);
  return { key, seen, value, wasJson: value.format === 'text' && isJsonDocument(value.text), isChanged: false };
}

/** The draft of a key. The draft of a new key is kept under the empty path. */
export function useDraft(path: string): readonly [Draft | undefined, (draft: Draft | undefined) => void] {
  const [draft, setDraft] = useState(drafts.get(path));
  const keep = (next: Draft | undefined): void => {
    if (next?.isChanged) drafts.set(path, next);
    else drafts.delete(path);
    setDraft(next);
  };
  return [draft, keep];
}
