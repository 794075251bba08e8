/** What the actors' panels share: their input, a row of figures, and the hint of an idle actor. */
import type { Actor, Member } from '../model/member.js';
import type { View } from '../view.js';
import { infoOf } from './catalog.js';

export interface PanelProps {
  readonly view: View;
  readonly member: Member;
  /** All members that are reachable. */
  readonly reporting: readonly Member[];
  readonly actor: Actor;
}

export interface Figure {
  readonly label: string;
  readonly value: string;
  /** Explains the figure, below it. */
  readonly note?: string;
  readonly isBad?: boolean;
}

export function Figures({ figures }: { readonly figures: readonly Figure[] }) {
  return (
    <dl className="figures">
      {figures.map(({ label, value, note, isBad }) => (
        <div key={label} data-troubled={isBad}>
          <dt>{label}</dt>
          <dd>{value}</dd>
          {note !== undefined && <dd className="hint">{note}</dd>}
        </div>
      ))}
    </dl>
  );
}

/** Says why there is nothing to see, and which command would change that. */
export function Idle({ actor, children }: { readonly actor: Actor; readonly children?: React.ReactNode }) {
  const { trigger } = infoOf(actor.name);
  if (trigger === undefined) return null;
  return (
    <p className="idle">
      {children} {trigger[0]} <code>{trigger[1]}</code>
    </p>
  );
}

/** A key or a client's name. It is cut to its cell, and cannot change the direction of the text around it. */
export function Name({ text }: { readonly text: string }) {
  return (
    <bdi className="name-cell" title={text}>
      {text}
    </bdi>
  );
}
