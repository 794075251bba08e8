/** The state of the page: a session, the step that is shown, and whether it plays by itself. */
import { useState } from 'react';
import { parse } from '../player/scenario.js';
import { Session, type Step } from '../player/session.js';
import { defaultScenario, scenarios } from './scenarios.js';

interface State {
  readonly name: string;
  readonly session: Session;
  readonly at: number;
  readonly isPlaying: boolean;
  readonly error: string;
}

export interface Player extends State {
  readonly step: Step;
  readonly load: (name: string) => void;
  readonly goTo: (at: number) => void;
  readonly act: (command: string) => void;
  readonly forward: () => void;
  readonly togglePlaying: () => void;
}

/** Bounds the memory of a page that is left playing. */
const steps_max = 5000;

function loaded(name: string): State {
  const text = scenarios.get(name);
  if (text === undefined) {
    return { ...loaded(defaultScenario), error: `There is no scenario "${name}". Choose a scenario from the list.` };
  }
  return { name, session: new Session(parse(text)), at: 0, isPlaying: false, error: '' };
}

export function usePlayer(first: string | null): Player {
  const [state, setState] = useState(() => loaded(first ?? defaultScenario));
  const { session, at, isPlaying } = state;
  const last = session.steps.length - 1;
  const change = (next: Partial<State>): void => setState({ ...state, error: '', ...next });
  const fail = (error: string): void => change({ isPlaying: false, error });
  const act = (command: string): void => {
    if (at >= steps_max) return fail(`The playground keeps at most ${steps_max} steps. Go back, or press Reset.`);
    try {
      session.act(at, command);
      change({ at: session.steps.length - 1 });
    } catch (error) {
      fail(`The command "${command}" failed. ${String(error)}`);
    }
  };
  return {
    ...state,
    step: session.steps[at] as Step,
    load: (name) => setState(loaded(name)),
    goTo: (to) => change({ at: to, isPlaying: false }),
    act,
    forward: () => (at === last ? act('step') : change({ at: at + 1, isPlaying: isPlaying && at + 1 < last })),
    togglePlaying: () => change({ isPlaying: !isPlaying }),
  };
}
