/**
 * The query string of the playground's URL, which holds the script, the step and the reader's own moves:
 *
 *   ?lesson=write&step=9&from=5&moves=crash+1.step*3
 *
 * Here the reader has left the lesson after step 5. `?scenario=election/campaign` opens a scenario instead.
 */
import type { Playthrough } from '../player/session.js';

export interface ScriptName {
  readonly kind: 'lesson' | 'scenario';
  readonly name: string;
}

/** Bounds the memory of a page that is left playing, and the work that a URL can cause. */
export const STEPS_MAX = 2000;

/** The commands of the playground's buttons. A URL may contain no others. */
const allowedMoves = [
  /^step$/,
  /^(crash|restart|isolate|heal|wait|write) \d$/,
  /^partition( \d){0,9}$/,
  /^(propose \d v|read \d )\d{1,4}$/,
  /^(deliver|delay|drop) position=\d{1,4}$/,
  /^change \d (addLearner|promote|remove) \d$/,
];

/** The last step that belongs to the script. All later steps are the reader's own. */
export const lastScriptedStep = ({ steps }: Playthrough): number =>
  steps.findLastIndex(({ move }) => move.narration !== null);

export function queryOf({ kind, name }: ScriptName, session: Playthrough, at: number): string {
  const query = new URLSearchParams({ [kind]: name });
  if (at > 0) query.set('step', `${at}`);
  const from = lastScriptedStep(session);
  const moves = session.steps.slice(from + 1).map(({ move }) => move.command);
  if (moves.length > 0) {
    query.set('from', `${from}`);
    query.set('moves', packed(moves));
  }
  return `?${query.toString().replaceAll('%2F', '/')}`;
}

function packed(moves: readonly string[]): string {
  const runs: { readonly move: string; count: number }[] = [];
  for (const move of moves) {
    const last = runs.at(-1);
    if (last?.move === move) last.count += 1;
    else runs.push({ move, count: 1 });
  }
  return runs.map(({ move, count }) => (count === 1 ? move : `${move}*${count}`)).join('.');
}

function unpacked(text: string): readonly string[] {
  const moves: string[] = [];
  for (const run of text.split('.')) {
    const [, move = run, count = '1'] = /^(.*)\*(\d+)$/.exec(run) ?? [];
    if (!allowedMoves.some((pattern) => pattern.test(move))) throw new Error(`"${move}" is no move of the playground`);
    if (moves.length + Number(count) > STEPS_MAX) throw new Error(`it has more than ${STEPS_MAX} moves`);
    moves.push(...Array<string>(Number(count)).fill(move));
  }
  return moves;
}

export function scriptIn(query: URLSearchParams): ScriptName | undefined {
  for (const kind of ['lesson', 'scenario'] as const) {
    const name = query.get(kind);
    if (name !== null) return { kind, name };
  }
  return undefined;
}

/** Replays the query's moves in a new session of its script, and returns the step to show. Throws if it is invalid. */
export function follow(query: URLSearchParams, session: Playthrough): number {
  const stepIn = (field: string): number => {
    const text = query.get(field) ?? '0';
    const last = session.steps.length - 1;
    if (!/^\d+$/.test(text) || Number(text) > last) throw new Error(`${field} is "${text}", but must be 0 to ${last}`);
    return Number(text);
  };
  const moves = query.get('moves');
  if (moves !== null) {
    let at = stepIn('from');
    for (const move of unpacked(moves)) {
      session.act(at, move);
      at = session.steps.length - 1;
    }
  }
  return stepIn('step');
}
