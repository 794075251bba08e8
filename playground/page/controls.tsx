/** The choice of a scenario, and the buttons that move through its steps. */
import { scenarios } from './scenarios.js';
import type { Player } from './use-player.js';

export function Controls({ player }: { readonly player: Player }) {
  const {
    name,
    at,
    session: { steps },
    isPlaying,
    load,
    goTo,
    forward,
  } = player;
  const last = steps.length - 1;
  const partEnd = steps.findIndex(({ move }, i) => i > at && move.narration !== steps[i + 1]?.move.narration);
  return (
    <div className="head">
      <select aria-label="Scenario" value={name} onChange={({ target }) => load(target.value)}>
        {[...scenarios.keys()].map((each) => (
          <option key={each}>{each}</option>
        ))}
      </select>
      <div className="buttons">
        <button disabled={at === 0} onClick={() => goTo(at - 1)}>
          Back
        </button>
        <button className="strong" onClick={forward}>
          Step
        </button>
        <button disabled={at === last} title="Take all steps that one comment describes" onClick={() => goTo(partEnd)}>
          Next part
        </button>
        <button className="play" onClick={player.togglePlaying}>
          {isPlaying ? 'Pause' : 'Play'}
          {isPlaying && <span key={at} className="pace" onAnimationEnd={forward} />}
        </button>
        <button onClick={() => load(name)}>Reset</button>
      </div>
      <label className="position hint">
        <input type="range" max={last} value={at} onChange={({ target }) => goTo(target.valueAsNumber)} />
        <span>
          step {at} of {last}
        </span>
      </label>
    </div>
  );
}
