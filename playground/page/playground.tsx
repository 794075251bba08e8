/** The playground's page: the controls and the narration stay on top, and the pictures scroll below them. */
import { Controls } from './controls.js';
import { stepText } from './explain.js';
import { Members } from './members.js';
import { Network } from './network.js';
import { Charts, Sequence } from './pictures.js';
import { type Player, usePlayer } from './use-player.js';

export function Playground({ first }: { readonly first: string | null }) {
  const player = usePlayer(first);
  const { step, error, session, at, isPlaying } = player;
  const isEnd = at > 0 && at === session.steps.length - 1 && step.move.narration !== null;
  return (
    <>
      <header>
        <Controls player={player} />
        <div className="story" aria-live={isPlaying ? 'off' : 'polite'}>
          <p className="narration">
            {step.move.narration ?? 'You control the cluster. Step does the next thing that waits, or lets time pass.'}
            {isEnd && <b> The scenario ends here.</b>}
          </p>
          <p className={error === '' ? 'explanation' : 'trouble'}>{error || stepText(step, session.steps[at - 1])}</p>
        </div>
      </header>
      <main>
        <div className="halves">
          <Members player={player} />
          <Network player={player} />
          <Sequence player={player} />
          <Effects player={player} />
        </div>
        <Charts player={player} />
        <a className="licences hint" href="LICENSES.md" target="_blank">
          Licences
        </a>
      </main>
    </>
  );
}

function Effects({ player: { step } }: { readonly player: Player }) {
  return (
    <section className="panel">
      <h2>Events and effects of this step</h2>
      <p className="hint">
        <code>3/t2</code> means index 3, term 2. <code>-&gt;2</code> sends a message to member 2.
      </p>
      <pre className="scroll code" tabIndex={0}>
        <b>{step.move.command}</b>
        {step.events.flatMap(({ lines }) => lines.map((line) => `\n${line}`)).join('')}
      </pre>
    </section>
  );
}
