/** The picture of a member, with the caption of its replay, and the other actors folded away below. */
import { counted } from '../../../common/text/amounts.js';
import type { Member } from '../model/member.js';
import { linkToActor, useRoute } from '../route.js';
import type { View } from '../view.js';
import { FlowPicture } from './flow-picture.js';
import { actorBoxes } from './flow.js';
import { type CurrentStep, stepAt } from './journey.js';
import type { Problem } from './problems.js';
import { stateText } from './status.js';
import { Name } from './widgets.js';

interface Props {
  readonly view: View;
  readonly member: Member;
  readonly names: readonly string[];
  readonly reporting: readonly Member[];
  readonly chosen: string;
  readonly problems: readonly Problem[];
}

export function FlowPanel({ view, member, names, reporting, chosen, problems }: Props) {
  const route = useRoute();
  const step = stepAt(member, reporting, view.at_ms);
  const choose = (actor: string): void => location.assign(linkToActor({ member: route.member, actor }));
  // `rooms` is only the parent of the other actors.
  const running = [...member.actors.values()].filter(({ name, status }) => status === 'active' && name !== 'rooms');
  const others = running
    .filter(({ name }) => !Object.hasOwn(actorBoxes, name))
    .sort((a, b) => a.name.localeCompare(b.name));
  return (
    <section className="panel flow-panel" aria-label="Picture of the actors">
      <Caption step={step} />
      <FlowPicture
        member={member}
        others={names.filter((name) => name !== member.name)}
        reporting={reporting}
        at_ms={view.at_ms}
        step={step}
        chosen={chosen}
        troubled={problems.filter((problem) => problem.member === member.name).map(({ actor }) => actor)}
        choose={choose}
      />
      <details className="housekeeping">
        <summary>
          Housekeeping{' '}
          <span className="quiet">
            {counted(others.length, 'more actor')}, for NATS, locks, membership, backups and upkeep
          </span>
        </summary>
        <div>
          {others.map((actor) => (
            <button
              key={actor.sessionId}
              type="button"
              aria-current={actor.name === chosen}
              data-actor={actor.name}
              onClick={() => choose(actor.name)}
            >
              <b>{actor.name}</b> <span className="quiet">{stateText(member, actor)}</span>
            </button>
          ))}
        </div>
      </details>
    </section>
  );
}

function Caption({ step }: { readonly step: CurrentStep | undefined }) {
  if (step === undefined) {
    return (
      <p className="journey quiet">
        Select an actor to see inside it. Writes, leases and watches are replayed here in slow motion.
      </p>
    );
  }
  return (
    <p className="journey" data-step={step.number}>
      <span className="step">
        {step.number} of {step.of}
      </span>
      <b>
        <Name text={step.title} />
      </b>
      <span>{step.text}</span>
    </p>
  );
}
