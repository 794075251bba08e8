/** The buttons and keys that move through the steps, and set the speed. */
import { useEffect } from 'react';
import { lessons } from './catalog.js';
import { nextAction } from './lesson.js';
import { type Player, speeds } from './use-player.js';

export function Transport({ player }: { readonly player: Player }) {
  const { at, session, isPlaying, playsTo, speed, goTo, forward } = player;
  return (
    <div className="transport">
      <button disabled={at === 0} title="Key: ←" onClick={() => goTo(at - 1)}>
        Back
      </button>
      <button className="play" title="Key: space" onClick={player.togglePlaying}>
        {isPlaying ? 'Pause' : 'Play'}
        {isPlaying && (
          <span
            key={at}
            className="step-clock"
            style={{ animationDuration: `${player.step_ms}ms` }}
            onAnimationEnd={() => forward(playsTo)}
          />
        )}
      </button>
      <button title="Key: →" onClick={() => forward(null)}>
        Step
      </button>
      <label className="position hint">
        <input
          type="range"
          aria-label="Step"
          max={session.steps.length - 1}
          value={at}
          onChange={({ target }) => goTo(target.valueAsNumber)}
        />
        <span>
          {at} / {session.steps.length - 1}
        </span>
      </label>
      <div className="speeds" role="group" aria-label="Speed" title="Speed">
        {speeds.map((each) => (
          <button key={each} aria-pressed={each === speed} onClick={() => player.setSpeed(each)}>
            {each === 0.5 ? '½' : each}×
          </button>
        ))}
      </div>
      <span className="keys hint">
        <kbd>N</kbd> next <kbd>space</kbd> play <kbd>←</kbd>
        <kbd>→</kbd> step <kbd>−</kbd>
        <kbd>+</kbd> speed <kbd>R</kbd> reset
      </span>
    </div>
  );
}

function keyActions(player: Player): ReadonlyMap<string, () => void> {
  const changeSpeed = (by: number) => player.setSpeed(speeds[speeds.indexOf(player.speed) + by] ?? player.speed);
  return new Map([
    ['n', nextAction(player).run],
    [' ', player.togglePlaying],
    ['arrowleft', () => player.goTo(Math.max(0, player.at - 1))],
    ['arrowright', () => player.forward(null)],
    ['-', () => changeSpeed(-1)],
    ['+', () => changeSpeed(1)],
    ['=', () => changeSpeed(1)],
    ['r', () => player.load(player.script)],
    ...lessons.map(({ name }, i) => [`${i + 1}`, () => player.load({ kind: 'lesson', name })] as const),
  ]);
}

/** A field keeps the keys that it uses itself, and a button keeps the space bar. */
function isForControl({ target, key }: KeyboardEvent): boolean {
  if (!(target instanceof Element)) return false;
  if (target.matches('select')) return true;
  if (target.matches('input, pre')) return key.startsWith('Arrow');
  return key === ' ' && target.matches('button, [role="button"]');
}

/** A control that was clicked gives up the focus, so that the space bar plays and does not press it again. */
function releaseFocus({ detail, target }: MouseEvent): void {
  const isByPointer = detail > 0;
  if (isByPointer && target instanceof Element) target.closest<HTMLElement>('button, [role="button"]')?.blur();
}

export function useKeys(player: Player): void {
  useEffect(() => {
    const onKey = (event: KeyboardEvent) => {
      const action = keyActions(player).get(event.key.toLowerCase());
      if (action === undefined || event.ctrlKey || event.metaKey || event.altKey || isForControl(event)) return;
      event.preventDefault();
      action();
    };
    addEventListener('keydown', onKey);
    addEventListener('click', releaseFocus);
    return () => {
      removeEventListener('keydown', onKey);
      removeEventListener('click', releaseFocus);
    };
  });
}
