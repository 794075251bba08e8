/** The panels beside the picture, of which one is open: the logs, the story so far, and the details. */
import { useEffect, useRef, useState } from 'react';
import { explain, isRoutine } from '../../explain/step.js';
import { messageWords } from '../../player/format.js';
import type { Player } from '../use-player.js';
import { Chart, Trace } from './inspector-views.js';
import { Logs } from './logs.js';

interface Props {
  readonly player: Player;
}

const panels = { Logs, Story, Messages: InFlight, Statechart: Chart, Trace };
type PanelName = keyof typeof panels;

export function Panels({ player }: Props) {
  const [open, setOpen] = useState<PanelName>('Logs');
  const Panel = panels[open];
  return (
    <section className="panels">
      <nav aria-label="Panels">
        {(Object.keys(panels) as PanelName[]).map((name) => (
          <button key={name} aria-current={name === open} onClick={() => setOpen(name)}>
            {name}
          </button>
        ))}
        <a className="hint" href="LICENSES.md" target="_blank">
          Licences
        </a>
      </nav>
      <div className="open-panel" key={open}>
        <Panel player={player} />
      </div>
    </section>
  );
}

const STORY_STEPS_MAX = 200;

/** The reasons of the steps so far, without the routine. */
function Story({ player: { session, at, goTo } }: Props) {
  const list = useRef<HTMLOListElement>(null);
  useEffect(() => {
    list.current?.parentElement?.scrollTo({ top: list.current.scrollHeight });
  }, [at]);
  const first = Math.max(0, at - STORY_STEPS_MAX);
  const told = session.steps.slice(first, at + 1).map((step, i) => ({
    number: first + i,
    sentences: explain(step, session.steps[first + i - 1]),
  }));
  return (
    <ol className="story" ref={list}>
      {told
        .filter(({ sentences }) => !isRoutine(sentences))
        .map(({ number, sentences }) => (
          <li key={number}>
            <button className="small" aria-label={`Go to step ${number}`} onClick={() => goTo(number)}>
              {number}
            </button>
            <p>{sentences.map(({ text }) => text).join(' ')}</p>
          </li>
        ))}
    </ol>
  );
}

/** The messages and disk writes that wait, to be handled one by one. */
function InFlight({ player: { step, act } }: Props) {
  const { members, messages } = step;
  const writing = members.filter(({ hasPendingWrite }) => hasPendingWrite);
  const button = (label: string, command: string, isDisabled = false) => (
    <button className="small" disabled={isDisabled} onClick={() => act(command)}>
      {label}
    </button>
  );
  if (messages.length + writing.length === 0) return <p className="hint">No message or disk write is under way.</p>;
  return (
    <ol className="in-flight">
      {writing.map(({ id }) => (
        <li key={`disk ${id}`} className="buttons">
          <code>
            <b>{id}</b> writes to its disk
          </code>
          {button('Save', `write ${id}`)}
        </li>
      ))}
      {messages.map(({ from, to, message, isDelayed }, i) => {
        const isReceiverStopped = members.some(({ id, role }) => id === to && role === 'stopped');
        return (
          <li key={i} className="buttons">
            <code>
              <b>
                {from}→{to}
              </b>{' '}
              {messageWords(message)}
            </code>
            {button('Deliver', `deliver position=${i}`, isReceiverStopped)}
            {button(isDelayed ? 'Delayed' : 'Delay', `delay position=${i}`, isDelayed)}
            {button('Drop', `drop position=${i}`)}
          </li>
        );
      })}
    </ol>
  );
}
