/** What travels in the picture: the members' messages, and the client with its requests. */
import { messageWords } from '../../player/format.js';
import type { Waiting } from '../../player/network.js';
import { messageLabel, outcomeLabel, type PacketLabel, requestLabel } from '../labels.js';
import { along, clientPlace, degreesOf, pathThrough, placeOf, type Point, translate } from './geometry.js';
import type { Moment } from './motion.js';

interface PacketProps extends PacketLabel {
  readonly from: Point;
  readonly to: Point;
  readonly share: number;
  readonly aside?: number;
  readonly isLost?: boolean;
  readonly isDelayed?: boolean;
  readonly title?: string;
}

/** A label with a tip that points to its receiver. */
function Packet({ from, to, share, aside = 0, text, tone, isLost = false, isDelayed, title }: PacketProps) {
  const label = isLost ? `✕ ${text}` : text;
  const halfWidth = Math.max(12, 7 + 4 * label.length);
  const degrees = degreesOf(from, to);
  const radians = (degrees * Math.PI) / 180;
  // The distance from the label's middle to its edge, towards the receiver.
  const rim = Math.min(halfWidth / Math.abs(Math.cos(radians)), 11 / Math.abs(Math.sin(radians)));
  return (
    <g
      className="packet"
      data-tone={tone}
      data-lost={isLost}
      data-delayed={isDelayed}
      transform={translate(along(from, to, share, aside))}
    >
      <title>{title}</title>
      <path d={`M${rim + 9} 0l-15 -8v16z`} transform={`rotate(${degrees})`} />
      <rect x={-halfWidth} y={-11} width={2 * halfWidth} height={22} rx={11} />
      <text y={4.5}>{label}</text>
    </g>
  );
}

/** Between two steps a message rests halfway. A lost one gets less far. */
const resting = 0.5;
const lostAt = 0.4;

export function Messages({ moment }: { readonly moment: Moment }) {
  const { step, shown, before, isArriving, share } = moment;
  const isIn = (list: readonly Waiting[], { serial }: Waiting) => list.some((each) => each.serial === serial);
  const shareOf = (envelope: Waiting): number => {
    const isLost = isIn(step.lost, envelope);
    if (isArriving) return isLost || isIn(step.messages, envelope) ? resting : resting + (1 - resting) * share;
    if (isIn(before?.messages ?? [], envelope)) return resting;
    return (isLost ? lostAt : resting) * share;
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
        aside={(hasOncoming ? 16 : 0) + 26 * older}
        isLost={isLost}
        isDelayed={isDelayed}
        title={messageWords(message)}
      />
    );
  });
}

/** A line to each member at which the client waits. */
export function ClientLines({ moment: { step } }: { readonly moment: Moment }) {
  const waitsAt = new Set(step.requests.filter(({ outcome }) => outcome === 'waiting').map(({ to }) => to));
  return [...waitsAt].map((id) => (
    <path key={id} className="client-line" d={pathThrough([clientPlace, placeOf(id, step.members.length)])} />
  ));
}

/** The client shows the request that this step began or ended, or else its last one. */
export function Client({ moment }: { readonly moment: Moment }) {
  const { step, before, isArriving, share } = moment;
  const earlier = before?.requests ?? step.requests;
  const changedAt = step.requests.findLastIndex(({ outcome }, i) => outcome !== earlier[i]?.outcome);
  const request = step.requests.at(changedAt);
  const isNew = changedAt >= earlier.length;
  const isAnswered = changedAt >= 0 && (request?.outcome === 'done' || request?.outcome === 'failed');
  const isUnderway = changedAt >= 0 && (isArriving || share < 1);
  const latest = request !== undefined && isUnderway ? ({ ...request, outcome: 'waiting' } as const) : request;
  const member = request === undefined ? clientPlace : placeOf(request.to, step.members.length);
  return (
    <>
      {request !== undefined && isNew && isArriving && (
        <Packet from={clientPlace} to={member} share={share} text={requestLabel(request)} tone="entries" />
      )}
      {isAnswered && isUnderway && !isArriving && (
        <Packet
          from={member}
          to={clientPlace}
          share={share}
          text={outcomeLabel(request)}
          tone={request.outcome === 'done' ? 'yes' : 'no'}
        />
      )}
      <g className="client" data-outcome={latest?.outcome} transform={translate(clientPlace)}>
        <rect x={-62} y={-31} width={124} height={62} rx={10} />
        <text className="name" y={latest === undefined ? 5 : -11}>
          Client
        </text>
        {latest !== undefined && (
          <>
            <text y={6}>{requestLabel(latest)}</text>
            <text className="outcome" y={23}>
              {outcomeLabel(latest)}
            </text>
          </>
        )}
      </g>
    </>
  );
}
