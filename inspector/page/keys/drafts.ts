/** What the user may plan for a key, and how a draft is saved. */
import type { KeyAnswer, WriteOutcome } from '../../keys/protocol.js';
import { type Editable, editableOf } from '../model/editable.js';
import { isJsonDocument } from '../model/value-formats.js';
import { Edits } from './edits.js';
import { call } from './live.js';

export interface Draft {
  readonly kind: 'draft';
  readonly key: string;
  /** The mod revision that the draft is to replace; 0 for a missing key. */
  readonly seen: number;
  readonly value: Editable;
  readonly wasJson: boolean;
  readonly isChanged: boolean;
}

type Plan =
  | Draft
  | { readonly kind: 'delete'; readonly seen: number }
  | { readonly kind: 'restore'; readonly seen: number; readonly to: number; readonly withoutLease: boolean };

export const keyEdits = new Edits<Plan>((plan) => plan.kind === 'draft' && plan.isChanged);

/** The edit of a new key is kept under this path, which no key has. */
export const NEW_KEY = '';

export function draftOf(key: string, seen: number, bytes: Uint8Array): Draft {
  const value = editableOf(bytes);
  const wasJson = value.format === 'text' && isJsonDocument(value.text);
  return { kind: 'draft', key, seen, value, wasJson, isChanged: false };
}

/** For each key, the values of its last saves with an unknown outcome. They outlast their draft, as such a save may. */
const unsureValues = new Map<string, readonly string[]>();
const UNSURE_VALUES_MAX = 4;

export async function put(key: string, seen: number, bytes: Uint8Array): Promise<KeyAnswer<WriteOutcome>> {
  const value = bytes.toBase64();
  const unsure = unsureValues.get(key) ?? [];
  const answer = await call('put', { key, seen, value, unsure });
  if (answer.ok && answer.result.written) unsureValues.delete(key);
  if (!answer.ok && answer.isUnknown) unsureValues.set(key, [...new Set([...unsure, value])].slice(-UNSURE_VALUES_MAX));
  return answer;
}
