/** Sessions for the playground's tests, and what their steps say. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { parseLessonScript } from '../../playground/course/lessons.js';
import { explain } from '../../playground/explain/step.js';
import { Playthrough, type Step } from '../../playground/player/session.js';

export const lessonSession = (name: string): Playthrough =>
  new Playthrough(parseLessonScript(readFileSync(`playground/course/scripts/${name}.txt`, 'utf8')));

/** Runs the commands at the session's end, and returns its last step. */
export function act(session: Playthrough, ...commands: string[]): Step {
  for (const command of commands) session.act(session.steps.length - 1, command);
  return session.steps.at(-1) ?? assert.fail('no step');
}

export function stepUntil(session: Playthrough, isDone: (step: Step) => boolean): Step {
  for (let i = 0; i < 200; i++) {
    const step = act(session, 'step');
    if (isDone(step)) return step;
  }
  return assert.fail('not within 200 steps');
}

/** The explanation of a step, by default of the last one. */
export function said({ steps }: Playthrough, at = steps.length - 1): string {
  const sentences = explain(steps[at] ?? assert.fail(`no step ${at}`), steps[at - 1]);
  return sentences.map(({ text }) => text).join(' ');
}
