/** Draws one member's main actors, the messages between them, and the write that is travelling through them. */
import { useId } from 'react';
import { listed } from '../../../common/text/amounts.js';
import { clockText, rateText } from '../model/format.js';
import { type Member, roleOf } from '../model/member.js';
import { rateAt } from '../model/rate.js';
import { Heads } from '../parts/chart-parts.js';
import {
  actorBoxes,
  type Arrow,
  arrows,
  box,
  idOf,
  insetOf,
  notesAt,
  outsideBoxes,
  picture,
  trafficOf,
} from './flow.js';
import type { CurrentStep } from './journey.js';
import { actorNamed, figureText, queueOf, queueText, stateText, whereText } from './status.js';

interface Props {
  readonly member: Member;
  readonly others: readonly string[];
  readonly reporting: readonly Member[];
  readonly at_ms: number;
  readonly step: CurrentStep | undefined;
  readonly chosen: string;
  /** The names of the actors that have a problem. */
  readonly troubled: readonly string[];
  readonly choose: (actor: string) => void;
}

export function FlowPicture({ member, others, reporting, at_ms, step, chosen, troubled, choose }: Props) {
  const heads = useId();
  const receivers = Object.keys(step?.hops ?? {}).map((id) => id.split(' ')[1]);
  return (
    <svg
      className="flow"
      viewBox={`0 0 ${picture.width} ${picture.height}`}
      role="group"
      aria-label={`Main actors of ${member.name}`}
    >
      <Heads size={7} id={heads} />
      {arrows.map((arrow) => (
        <ArrowLine
          key={idOf(arrow)}
          arrow={arrow}
          member={member}
          reporting={reporting}
          at_ms={at_ms}
          step={step}
          heads={heads}
        />
      ))}
      <Outside end="clients" name="clients" note="NATS and etcd API" />
      <Outside end="others" name="other members" note={othersText(others)} />
      {Object.entries(actorBoxes).map(([name, at]) => (
        <foreignObject key={name} x={at.x - 4} y={at.y - 4} width={box.width + 8} height={box.height + 8}>
          <button
            type="button"
            className="actor-box"
            aria-current={name === chosen}
            data-actor={name}
            data-role={name === 'raft' ? roleOf(member) : undefined}
            data-troubled={troubled.includes(name)}
            data-reached={receivers.includes(name)}
            onClick={() => choose(name)}
          >
            <BoxText member={member} name={name} figure={figureText(member, name, reporting)} />
          </button>
        </foreignObject>
      ))}
      <Changes member={member} />
    </svg>
  );
}

const othersText = (names: readonly string[]): string =>
  names.length > 3 ? `${names.length} members` : listed(names) || 'none';

interface OutsideProps {
  readonly end: keyof typeof outsideBoxes;
  readonly name: string;
  readonly note: string;
}

function Outside({ end, name, note }: OutsideProps) {
  const { x, y } = outsideBoxes[end];
  const inset = insetOf(end);
  return (
    <foreignObject x={x + inset} y={y} width={box.width - 2 * inset} height={box.height}>
      <div className="outside">
        <b>{name}</b>
        <span>{note}</span>
      </div>
    </foreignObject>
  );
}

interface BoxProps {
  readonly member: Member;
  readonly name: string;
  readonly figure: string;
}

/** `48K`, so that a long queue does not cover the actor's name. */
const compact = new Intl.NumberFormat('en-US', { notation: 'compact', maximumFractionDigits: 0 });

function BoxText({ member, name, figure }: BoxProps) {
  const actor = actorNamed(member, name);
  const queued = actor && queueOf(member, actor);
  return (
    <>
      <b>{name}</b>
      {queued !== undefined && (
        <span className="queue" data-empty={queued === 0} title={`Waiting: ${queueText(name, queued)}`}>
          queue {compact.format(queued)}
        </span>
      )}
      <span className="actor-state">{actor === undefined ? 'not started' : stateText(member, actor)}</span>
      <span className="figure">{figure}</span>
    </>
  );
}

interface ArrowProps extends Pick<Props, 'member' | 'reporting' | 'at_ms' | 'step'> {
  readonly arrow: Arrow;
  readonly heads: string;
}

/** A longer name gets a smaller font, so that it fits between two boxes. */
const long_characters = 17;

/** Labels the arrow with the message of the replayed write, or else with its first message and a count of the rest. */
function ArrowLine(props: ArrowProps) {
  const { arrow, member, at_ms, step, heads } = props;
  const traffic = trafficOf(member, arrow, at_ms);
  const carried = step?.hops[idOf(arrow)];
  const message = carried ?? traffic[0]?.message ?? arrow.usual;
  const per_second = traffic.find((each) => each.message === message)?.per_second;
  const more = carried === undefined && traffic.length > 1 ? ` +${traffic.length - 1}` : '';
  const kind = carried === undefined ? 'plain' : 'lit';
  const { x, y, anchor } = arrow.label;
  return (
    <g className={`way ${kind}`} data-arrow={idOf(arrow)} data-flowing={traffic.length > 0}>
      <title>{traffic.map((each) => `${each.message}: ${rateText(each.per_second)}`).join('\n')}</title>
      <path className="line" d={arrow.path} markerEnd={`url(#${heads}${kind})`} />
      {carried !== undefined && <path key={step?.title} className="spark" d={arrow.path} pathLength={100} />}
      <text x={x} y={y} textAnchor={anchor} data-long={message.length > long_characters}>
        {message}
        <tspan x={x} dy={14}>
          {per_second === undefined ? restingText(props) : rateText(per_second)}
          {more}
        </tspan>
      </text>
    </g>
  );
}

/** The text that replaces the rate of a message that is not flowing now. */
function restingText({ arrow, reporting, at_ms, step }: ArrowProps): string {
  if (step?.hops[idOf(arrow)] !== undefined) return 'replay';
  const sending = arrow.from === 'watchHub' ? reporting.filter((each) => trafficOf(each, arrow, at_ms).length > 0) : [];
  if (sending.length === 0) return rateText(0);
  const per_second = sending.reduce((sum, { activity }) => sum + rateAt(activity.events, at_ms), 0);
  return `none here, ${rateText(per_second)} ${whereText(sending)}`;
}

/** `state` is left out: it changes with every flush, and would push the other changes off the list. */
const charted = ['raft', 'leaseTicker', 'watchHub'];
const changes_max = 5;

function Changes({ member }: { readonly member: Member }) {
  const changes = charted
    .flatMap((name) => actorNamed(member, name)?.taken.map((taken) => ({ name, ...taken })) ?? [])
    .sort((a, b) => a.at_ms - b.at_ms)
    .slice(-changes_max);
  if (changes.length === 0) return null;
  return (
    <foreignObject {...notesAt} width={picture.width - notesAt.x} height={picture.height - notesAt.y}>
      <ol className="transitions" aria-label="Last changes of state">
        {changes.map(({ name, at_ms, targets, event }, position) => (
          <li key={position} title={`on ${event}`}>
            <time>{clockText(at_ms)}</time> <b>{name}</b> → {targets[0]?.split('.').slice(1).join('.')}
          </li>
        ))}
      </ol>
    </foreignObject>
  );
}
