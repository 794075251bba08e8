/** The actors that an actor has started, as a tree. */
import { rateText } from '../model/format.js';
import { type Actor, childrenOf } from '../model/member.js';
import { rateAt } from '../model/rate.js';
import { linkToActor } from '../route.js';
import { stateText } from './status.js';
import type { PanelProps } from './widgets.js';

export function ActorTree(props: PanelProps) {
  const { view, member, actor } = props;
  const children = childrenOf(member, actor);
  if (children.length === 0) return null;
  return (
    <ul className="tree" aria-label={`Actors that ${actor.name} has started`}>
      {children.map((child) => (
        <li key={child.sessionId}>
          <a
            className={child.status === 'active' ? 'twig' : 'twig over'}
            href={linkToActor({ member: member.name, actor: child.name })}
          >
            <span className="twig-name">{child.name}</span>
            <span className="twig-state">{stateText(member, child)}</span>
            <span className="twig-rate">{receivedText(child, view.at_ms)}</span>
          </a>
          <ActorTree {...props} actor={child} />
        </li>
      ))}
    </ul>
  );
}

function receivedText({ boxes }: Actor, at_ms: number): string {
  const rate = [...boxes.values()].reduce((sum, box) => sum + rateAt(box, at_ms), 0);
  return rate > 0.05 ? rateText(rate) : '';
}
