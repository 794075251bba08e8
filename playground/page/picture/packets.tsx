/** What travels in the picture: the members' messages, and the clients with their requests. */
import type { Client, Request } from '../../player/client.js';
import type { Waiting } from '../../player/network.js';
import { messageLabel, outcomeLabel, type PacketLabel, requestLabel } from '../labels.js';
import { along, clientPlace, degreesOf, pathThrough, placeOf, type Point, translate } from './geometry.js';
import type { Moment } from './motion.js';
import type { Selectable } from './selection.js';

interface PacketProps extends PacketLabel {
  readonly from: Point;
  readonly to: Point;
  readonly share: number;
  readonly aside?: number;
  readonly isLost?: boolean;
  readonly isDelayed?: boolean;
  readonly selection?: ReturnType<Selectable>;
}

/** A label with a tip that points to its receiver. */
function Packet({ from, to, share, aside = 0, text, detail, tone, isLost = false, isDelayed, selection }: PacketProps) {
  const below = isLost ? '✕ lost' : detail;
  const halfWidth = 7 + 3.4 * Math.max(text.length, below?.length ?? 0);
  const halfHeight = below === undefined ? 11 : 16;
  const degrees = degreesOf(from, to);
  const radians = (degrees * Math.PI) / 180;
  // The distance from the label's middle to its edge, towards the receiver.
  const rim = Math.min(halfWidth / Math.abs(Math.cos(radians)), halfHeight / Math.abs(Math.sin(radians)));
  return (
    <g
      className="packet"
      data-tone={tone}
      data-lost={isLost}
      data-delayed={isDelayed}
      transform={translate(along(from, to, share, aside))}
      {...selection}
    >
      <path d={`M${rim + 9} 0l-15 -8v16z`} transform={`rotate(${degrees})`} />
      <rect x={-halfWidth} y={-halfHeight} width={2 * halfWidth} height={2 * halfHeight} rx={11} />
      <text y={below === undefined ? 4 : -2}>{text}</text>
      <text className="detail" y={11}>
        {below}
      </text>
    </g>
  );
}

/** Between two steps a message rests halfway. */
const resting = 0.5;

export function Messages({ moment, selectable }: { readonly moment: Moment; readonly selectable: Selectable }) {
  const { step, shown, before, isArriving, share } = moment;
  const isIn = (list: readonly Waiting[], { serial }: Waiting) => list.some((each) => each.serial === serial);
  const shareOf = (envelope: Waiting): number => {
    const isLost = isIn(step.lost, envelope);
    if (isArriving) return isLost || isIn(step.messages, envelope) ? resting : resting + (1 - resting) * share;
    if (isIn(before?.messages ?? [], envelope)) return resting;
    return resting * share;
  };
  const envelopes = isArriving ? shown.messages : [...step.messages, ...step.lost];
  return envelopes.map((envelope, i) => {
    const { from, to, message } = envelope;
    const isOnSameWay = (other: Waiting) => other.from === from && other.to === to;
    const older = envelopes.slice(0, i).filter(isOnSameWay).length;
    // A long queue is listed in the panel of messages.
    if (older > 2) return null;
    const hasOncoming = envelopes.some((other) => other.from === to && other.to === from);
    const isLost = !isArriving && isIn(step.lost, envelope);
    const isDelayed = 'isDelayed' in envelope && envelope.isDelayed === true;
    return (
      <Packet
        key={i}
        {...messageLabel(message)}
        from={placeOf(from, step.members.length)}
        to={placeOf(to, step.members.length)}
        share={shareOf(envelope)}
        aside={(hasOncoming ? 22 : 0) + 34 * older}
        isLost={isLost}
        isDelayed={isDelayed}
        selection={selectable(`message ${envelope.serial}`)}
      />
    );
  });
}

interface ClientProps {
  readonly client: Client;
  readonly position: number;
  readonly moment: Moment;
}

/** Shows the last request, and an earlier one that has no OK. A line leads to where it waits or was just answered. */
export function ClientBox({ client: { name, requests }, position, moment }: ClientProps) {
  const { step, before, isArriving, share } = moment;
  const place = clientPlace(position);
  // Lines leave at the inner corner, so that they pass the nearest member.
  const port = { x: place.x + (position === 0 ? -58 : 58), y: place.y + 20 };
  const earlierOutcome = (request: Request) => (before ?? step).requests[step.requests.indexOf(request)]?.outcome;
  const listed = requests.filter((request) => request === requests.at(-1) || earlierOutcome(request) !== 'done');
  const rows = listed.slice(-2).map((request) => {
    const hasChanged = request.outcome !== earlierOutcome(request);
    const isUnderway = hasChanged && (isArriving || share < 1);
    const isAnswered = hasChanged && (request.outcome === 'done' || request.outcome === 'failed');
    const shown: Request = isUnderway ? { ...request, outcome: 'waiting' } : request;
    return { request, shown, isUnderway, isAnswered, member: placeOf(request.to, step.members.length) };
  });
  return (
    <>
      {rows.map(({ request, shown, isUnderway, isAnswered, member }, i) => (
        <g key={i} data-outcome={shown.outcome}>
          {(isAnswered || shown.outcome === 'waiting') && (
            <path className="client-line" d={pathThrough([port, along(port, member, 1)])} />
          )}
          {isArriving && earlierOutcome(request) === undefined && (
            <Packet from={port} to={member} share={share} text={requestLabel(request)} tone="entries" />
          )}
          {isAnswered && isUnderway && !isArriving && (
            <Packet
              from={member}
              to={port}
              share={share}
              text={outcomeLabel(request)}
              tone={request.outcome === 'done' ? 'yes' : 'no'}
            />
          )}
        </g>
      ))}
      <g className="client" data-outcome={rows.at(-1)?.shown.outcome} transform={translate(place)}>
        <rect x={-72} y={-31} width={144} height={62} rx={10} />
        <text className="name" y={5 - 8.5 * rows.length}>
          {name}
        </text>
        {rows.map(({ shown }, i) => (
          <text key={i} y={22 + 17 * i - 8.5 * rows.length} data-outcome={shown.outcome}>
            {requestLabel(shown)}: <tspan className="outcome">{outcomeLabel(shown)}</tspan>
          </text>
        ))}
      </g>
    </>
  );
}
