/**
 * The state of each edit, from its first click to the outcome of its write. It is kept outside the components, so a
 * draft and a write that is under way are still there when the user comes back from another key.
 */
import { useEffect, useSyncExternalStore } from 'react';
import type { KeyAnswer, KeyFailure, WriteOutcome } from '../../keys/protocol.js';
import { pollNow } from './live.js';

type Progress =
  | { readonly phase: 'open' | 'sending' | 'unknown' }
  | { readonly phase: 'refused'; readonly failure: KeyFailure }
  | { readonly phase: 'conflict'; readonly outcome: WriteOutcome };

export type OpenEdit<Plan = unknown> = Progress & {
  /** What the user means to write. */
  readonly plan: Plan;
  /** Why the outcome of an attempt is unknown. A later refusal does not settle that. */
  readonly doubt: string | undefined;
};

export type Edit<Plan> =
  | OpenEdit<Plan>
  | { readonly phase: 'closed'; readonly plan?: undefined; readonly notice: string; readonly outcome?: WriteOutcome };

const NO_EDIT = { phase: 'closed', notice: '' } as const;

/** Each key has at most one edit. While its write is under way, only the response changes it. */
export class Edits<Plan> {
  readonly #edits = new Map<string, Edit<Plan>>();
  readonly #listeners = new Set<() => void>();

  /** A plan with `hasInput` is kept when the user looks elsewhere, and the browser warns before it drops it. */
  constructor(private readonly hasInput: (plan: Plan) => boolean = () => false) {
    addEventListener('beforeunload', (event) => {
      const isAtStake = ({ phase, plan }: Edit<Plan>) => phase === 'sending' || (plan !== undefined && hasInput(plan));
      if (this.#edits.values().some(isAtStake)) event.preventDefault();
    });
  }

  of(key: string): Edit<Plan> {
    return this.#edits.get(key) ?? NO_EDIT;
  }

  open(key: string, plan: Plan): void {
    if (this.of(key).phase === 'closed') this.#set(key, { phase: 'open', plan, doubt: undefined });
  }

  change(key: string, change: Partial<Plan>): void {
    const edit = this.#waiting(key);
    if (edit === undefined) return;
    const plan = { ...edit.plan, ...change };
    this.#set(key, edit.phase === 'refused' ? { phase: 'open', plan, doubt: edit.doubt } : { ...edit, plan });
  }

  close(key: string): void {
    if (this.#waiting(key) !== undefined) this.#set(key, NO_EDIT);
  }

  async send(
    key: string,
    write: () => Promise<KeyAnswer<WriteOutcome>>,
    noticeOf: (revision: number) => string,
  ): Promise<void> {
    const edit = this.#waiting(key);
    if (edit === undefined) return;
    const { plan, doubt } = edit;
    this.#set(key, { phase: 'sending', plan, doubt });
    const answer = await write();
    pollNow();
    if (!answer.ok && answer.isUnknown) return this.#set(key, { phase: 'unknown', plan, doubt: answer.error });
    if (!answer.ok) return this.#set(key, { phase: 'refused', plan, doubt, failure: answer });
    const outcome = answer.result;
    if (!outcome.written) return this.#set(key, { phase: 'conflict', plan, doubt, outcome });
    this.#set(key, { phase: 'closed', notice: noticeOf(outcome.revision), outcome });
  }

  /** The user looks elsewhere. Only an edit with something to keep or to tell stays. */
  leave(key: string): void {
    const edit = this.of(key);
    if (edit.phase === 'closed' || (edit.phase === 'open' && !this.hasInput(edit.plan))) this.#set(key, NO_EDIT);
  }

  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  };

  /** The edit, if it waits for the user. */
  #waiting(key: string): OpenEdit<Plan> | undefined {
    const edit = this.of(key);
    return edit.phase === 'closed' || edit.phase === 'sending' ? undefined : edit;
  }

  #set(key: string, edit: Edit<Plan>): void {
    if (edit === NO_EDIT) this.#edits.delete(key);
    else this.#edits.set(key, edit);
    for (const listener of this.#listeners) listener();
  }
}

export function useEdit<Plan>(edits: Edits<Plan>, key: string): Edit<Plan> {
  useEffect(() => () => edits.leave(key), [edits, key]);
  return useSyncExternalStore(edits.subscribe, () => edits.of(key));
}
