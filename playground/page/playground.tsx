/** The playground's page: the lesson's text, the picture with the reasons for each step, and the panels beside it. */
import type { CSSProperties } from 'react';
import { LessonMenu, LessonText, NextButton } from './lesson.js';
import { RoleChart } from './panels/inspector-views.js';
import { Panels } from './panels/panels.js';
import { arrivalShare } from './picture/geometry.js';
import { Picture } from './picture/picture.js';
import { Transport, useKeys } from './transport.js';
import { type Player, usePlayer } from './use-player.js';

export function Playground() {
  const player = usePlayer();
  useKeys(player);
  // The logs change when the picture's messages arrive.
  const timing = { '--arrival': `${player.motion_ms * arrivalShare}ms` } as CSSProperties;
  return (
    <div className="course" style={timing}>
      <LessonMenu player={player} />
      <LessonText player={player} />
      <Picture key={player.script.name} player={player} />
      <Explanation player={player} />
      <Panels player={player} />
      <RoleChart player={player} />
      <footer>
        <NextButton player={player} />
        <Transport player={player} />
      </footer>
    </div>
  );
}

function Explanation({ player: { sentences, error, isPlaying, at } }: { readonly player: Player }) {
  return (
    <section className="reasons" aria-live={isPlaying ? 'off' : 'polite'} tabIndex={0}>
      <h2>{at === 0 ? 'At the start' : 'What happened, and why'}</h2>
      {error !== '' && <p className="trouble">{error}</p>}
      <ul className="explanation">
        {sentences.map(({ weight, text }) => (
          <li key={text} data-weight={weight}>
            {text}
          </li>
        ))}
      </ul>
    </section>
  );
}
