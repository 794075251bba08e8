/** The state of the page: a session, the step that is shown, and how far it plays by itself. */
import { useEffect, useState } from 'react';
import { prefersReducedMotion } from '../../inspector/page/browser.js';
import { follow, lastScriptedStep, queryOf, scriptIn, type ScriptName, STEPS_MAX } from '../course/address.js';
import { explain, isRoutine, type Sentence } from '../explain/step.js';
import { Playthrough, type Step } from '../player/session.js';
import { blocksOf, firstLesson } from './catalog.js';
import { currentQuery, onHistoryMove, pushQuery, replaceQuery } from './host.js';

interface State {
  readonly script: ScriptName;
  readonly session: Playthrough;
  readonly at: number;
  /** The reader came from the previous step, so the picture is animated from there. */
  readonly hasAdvanced: boolean;
  /** The step at which playing ends. Null while paused. */
  readonly playsTo: number | null;
  readonly error: string;
}

export interface Player extends State {
  readonly step: Step;
  /** Undefined if the step begins with a new cluster. */
  readonly before: Step | undefined;
  readonly sentences: readonly Sentence[];
  /** The reader has left the script at or before this step. */
  readonly isOwn: boolean;
  readonly isPlaying: boolean;
  readonly speed: number;
  /** The duration of the animation, and of the whole step while playing. */
  readonly motion_ms: number;
  readonly step_ms: number;
  readonly setSpeed: (speed: number) => void;
  readonly load: (script: ScriptName, at?: number) => void;
  readonly goTo: (at: number) => void;
  readonly act: (command: string) => void;
  /** Takes one step, and goes on by itself up to the step `playsTo`. */
  readonly forward: (playsTo: number | null) => void;
  readonly togglePlaying: () => void;
}

export const speeds = [0.5, 1, 2, 4];

const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));

function loaded(script: ScriptName, at = 0): State {
  return { script, session: new Playthrough(blocksOf(script)), at, hasAdvanced: false, playsTo: null, error: '' };
}

/** The state that the URL describes. An invalid URL opens its script from the start, or else the first lesson. */
function opened(): State {
  const query = new URLSearchParams(currentQuery());
  let script = firstLesson;
  try {
    const state = loaded(scriptIn(query) ?? firstLesson);
    script = state.script;
    return { ...state, at: follow(query, state.session) };
  } catch (error) {
    return { ...loaded(script), error: `This address cannot be followed: ${messageOf(error)}.` };
  }
}

/** Changes the session, so it must not be called while rendering. */
function afterCommand(state: State, command: string): State {
  const { session, at } = state;
  const failed = (error: string): State => ({ ...state, playsTo: null, error });
  if (at >= STEPS_MAX) return failed(`The playground keeps at most ${STEPS_MAX} steps. Go back, or start again.`);
  try {
    session.act(at, command);
  } catch (error) {
    return failed(`The command "${command}" failed: ${messageOf(error)}.`);
  }
  const playsTo = state.playsTo === null ? null : Infinity;
  return { ...state, at: session.steps.length - 1, hasAdvanced: true, playsTo, error: '' };
}

/** After the last recorded step, the cluster runs on by itself. */
function afterStep(state: State): State {
  if (state.at === state.session.steps.length - 1) return afterCommand(state, 'step');
  const at = state.at + 1;
  return { ...state, at, hasAdvanced: true, playsTo: at === state.playsTo ? null : state.playsTo, error: '' };
}

/** The most ticks that passed at one member. */
const ticksBetween = (before: Step | undefined, { members }: Step): number =>
  Math.max(0, ...members.map(({ ticks }, i) => ticks - (before?.members[i]?.ticks ?? ticks)));

/** Durations at normal speed. Routine steps are quick, timers run down visibly, and other steps leave time to read. */
function paceOf(sentences: readonly Sentence[], ticks: number) {
  const timers_ms = 300 * Math.min(ticks, 14);
  if (isRoutine(sentences)) return { motion_ms: Math.max(700, timers_ms), reading_ms: 50 };
  const characters = sentences.reduce((sum, { text }) => sum + text.length, 0);
  return { motion_ms: Math.max(1200, timers_ms), reading_ms: Math.min(5000, 20 * characters) };
}

export function usePlayer(): Player {
  const [state, setState] = useState(opened);
  const [speed, setSpeed] = useState(1);
  const { script, session, at, playsTo, error } = state;
  const step = session.steps[at] as Step;
  const before = step.isStart ? undefined : session.steps[at - 1];
  const sentences = explain(step, before);
  const { motion_ms, reading_ms } = paceOf(sentences, ticksBetween(before, step));
  const query = queryOf(script, session, at);
  useEffect(() => onHistoryMove(() => setState(opened())), []);
  useEffect(() => {
    if (error === '') replaceQuery(query);
  }, [query, error]);
  const forward = (to: number | null) => setState(afterStep({ ...state, playsTo: to }));
  const last = session.steps.length - 1;
  const isBeforeScriptEnd = at < last && lastScriptedStep(session) === last;
  return {
    ...state,
    step,
    before,
    sentences,
    isOwn: step.move.narration === null,
    isPlaying: playsTo !== null,
    speed,
    motion_ms: state.hasAdvanced && !prefersReducedMotion() ? motion_ms / speed : 0,
    step_ms: (motion_ms + reading_ms) / speed,
    setSpeed,
    load(next, nextAt) {
      const nextState = loaded(next, nextAt);
      pushQuery(queryOf(next, nextState.session, nextState.at));
      setState(nextState);
    },
    goTo: (to) => setState({ ...state, at: to, hasAdvanced: false, playsTo: null, error: '' }),
    act: (command) => setState(afterCommand(state, command)),
    forward,
    togglePlaying() {
      if (playsTo === null) forward(isBeforeScriptEnd ? last : Infinity);
      else setState({ ...state, playsTo: null });
    },
  };
}
