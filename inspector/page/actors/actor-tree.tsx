/** A member's actors as a tree, with the panel, context and mailbox of the selected one. */
import { counted } from '../../../common/text/amounts.js';
import type { PageStore } from '../store.js';
import type { View } from '../view.js';
import { type Actor, actorTree, type Branch, type Member, raftOf } from '../model/member.js';
import { rateAt } from '../model/rate.js';
import { rateText } from '../model/format.js';
import { ActorPanel } from './actor-panel.js';
import { stateText } from './status.js';
import type { PanelProps } from './widgets.js';
import { ContextTree } from '../parts/context-tree.js';
import { Mailbox } from '../parts/mailbox.js';

interface Props {
  readonly store: PageStore;
  readonly view: View;
  readonly names: readonly string[];
}

export function ActorsPanel({ store, view, names }: Props) {
  const name = view.selected !== null && names.includes(view.selected.member) ? view.selected.member : names[0];
  const member = name === undefined ? undefined : view.members.get(name);
  const chosen =
    member === undefined ? undefined : (member.actors.get(view.selected?.sessionId ?? '') ?? raftOf(member));
  return (
    <section className="panel" aria-label="Actors">
      <h2>Actors</h2>
      <p className="hint">
        A member is made of actors that send each other messages. Select one to see its state, context and mailbox.
      </p>
      <div className="tabs" role="group" aria-label="Member">
        {names.map((each) => (
          <button key={each} type="button" aria-pressed={each === name} onClick={() => store.select(each, '')}>
            {each}
          </button>
        ))}
      </div>
      {member === undefined || member.actors.size === 0 ? (
        <p className="quiet">This member has reported no actors yet.</p>
      ) : (
        <div className="inside">
          <nav aria-label={`Actors of ${member.name}`}>
            <ul className="tree">
              {actorTree(member).map((branch) => (
                <Twig
                  key={branch.actor.sessionId}
                  member={member}
                  branch={branch}
                  at_ms={view.at_ms}
                  chosen={chosen}
                  choose={(actor) => store.select(member.name, actor.sessionId)}
                />
              ))}
            </ul>
          </nav>
          {chosen !== undefined && (
            <Details key={`${member.name} ${chosen.sessionId}`} view={view} member={member} actor={chosen} />
          )}
        </div>
      )}
    </section>
  );
}

interface TwigProps {
  readonly member: Member;
  readonly branch: Branch;
  readonly at_ms: number;
  readonly chosen: Actor | undefined;
  readonly choose: (actor: Actor) => void;
}

function Twig({ member, branch: { actor, children }, at_ms, chosen, choose }: TwigProps) {
  const rate = [...actor.boxes.values()].reduce((sum, box) => sum + rateAt(box, at_ms), 0);
  return (
    <li>
      <button
        type="button"
        aria-pressed={actor.sessionId === chosen?.sessionId}
        className={actor.status === 'active' ? 'twig' : 'twig over'}
        data-actor={actor.name}
        onClick={() => choose(actor)}
      >
        <span className="twig-name">{actor.name}</span>
        <span className="twig-state">{stateText(member, actor)}</span>
        <span className="twig-rate">{rate > 0.05 ? rateText(rate) : ''}</span>
      </button>
      {children.length > 0 && (
        <ul>
          {children.map((child) => (
            <Twig
              key={child.actor.sessionId}
              member={member}
              branch={child}
              at_ms={at_ms}
              chosen={chosen}
              choose={choose}
            />
          ))}
        </ul>
      )}
    </li>
  );
}

function Details({ view, member, actor }: PanelProps) {
  const busiest = Math.max(0, ...[...actor.boxes.values()].map(({ waiting_max }) => waiting_max));
  return (
    <div className="details">
      <div className="details-chart">
        <h3>
          {member.name} / {actor.name}
          {actor.status !== 'active' && <span className="badge">{actor.status}</span>}
        </h3>
        <ActorPanel view={view} member={member} actor={actor} isWhole />
      </div>
      <div className="details-side">
        {actor.context !== undefined && (
          <>
            <h3>Context</h3>
            <p className="hint">As of the last reported message.</p>
            <div className="context">
              <ContextTree value={actor.context} />
            </div>
          </>
        )}
        <h3>Mailbox</h3>
        <p className="hint">
          The counts include skipped messages.{' '}
          {busiest > 1 ? `Longest queue: ${counted(busiest, 'message')}.` : 'No message was queued.'}
        </p>
        <Mailbox member={member} actor={actor} at_ms={view.at_ms} />
      </div>
    </div>
  );
}
