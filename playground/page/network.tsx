/** The network: a picture of the connections, the partition, and the messages in flight with their buttons. */
import type { MemberId } from '../../common/raft-types.js';
import { messageWords } from '../player/format.js';
import type { Step } from '../player/session.js';
import type { Player } from './use-player.js';

export function Network({ player: { step, act } }: { readonly player: Player }) {
  const { members, messages, side } = step;
  const toggled = (id: MemberId) => (side.includes(id) ? side.filter((each) => each !== id) : [...side, id]);
  const isRunning = (to: MemberId) => members.some(({ id, role }) => id === to && role !== 'stopped');
  return (
    <section className="panel network">
      <h2>Messages in flight: {messages.length}</h2>
      <Ring step={step} />
      <div className="buttons" role="group" aria-label="Partition">
        <span className="hint">Partition:</span>
        {members.map(({ id }) => (
          <button
            key={id}
            aria-pressed={side.includes(id)}
            onClick={() => act(['partition', ...toggled(id)].join(' '))}
          >
            {id}
          </button>
        ))}
      </div>
      <ol className="in-flight">
        {messages.map(({ from, to, message, isDelayed }, i) => (
          <li key={i} className="buttons">
            <code>
              <b>
                {from}→{to}
              </b>{' '}
              {messageWords(message)}
            </code>
            <span className="buttons">
              <button className="small" disabled={!isRunning(to)} onClick={() => act(`deliver position=${i}`)}>
                Deliver
              </button>
              <button className="small" disabled={isDelayed} onClick={() => act(`delay position=${i}`)}>
                {isDelayed ? 'Delayed' : 'Delay'}
              </button>
              <button className="small" onClick={() => act(`drop position=${i}`)}>
                Drop
              </button>
            </span>
          </li>
        ))}
      </ol>
    </section>
  );
}

/** Each message is an arrowhead on its connection. Older messages are nearer to the receiver. */
function Ring({ step: { members, messages, events } }: { readonly step: Step }) {
  const placeOf = (id: MemberId) => {
    const angle = (2 * Math.PI * (Number(id) - 1)) / members.length;
    return { x: 120 * Math.sin(angle), y: -70 * Math.cos(angle) };
  };
  const pointOf = (id: MemberId): string => `${placeOf(id).x} ${placeOf(id).y}`;
  const bottom = Math.max(...members.map(({ id }) => placeOf(id).y));
  return (
    <svg
      className="ring"
      viewBox={`-150 -94 300 ${bottom + 118}`}
      role="img"
      aria-label="The members and their connections"
    >
      {members.flatMap(({ id, reaches }, i) =>
        members
          .slice(0, i)
          .map(({ id: other }) => (
            <path
              key={`${id} ${other}`}
              className={reaches.includes(other) ? 'link' : 'link cut'}
              d={`M${pointOf(id)}L${pointOf(other)}`}
            />
          )),
      )}
      {messages.map(({ from, to, message, isDelayed }, i) => {
        const [dx, dy] = [placeOf(to).x - placeOf(from).x, placeOf(to).y - placeOf(from).y];
        const older = messages.slice(0, i).filter((each) => each.from === from && each.to === to).length;
        return (
          <path
            key={i}
            className={isDelayed ? 'packet delayed' : 'packet'}
            transform={`translate(${pointOf(from)}) rotate(${(Math.atan2(dy, dx) * 180) / Math.PI})`}
            d={`M${Math.max(32, Math.hypot(dx, dy) * 0.7 - older * 12)} 0l-13 -5v10z`}
          >
            <title>{messageWords(message)}</title>
          </path>
        );
      })}
      {members.map(({ id, role }) => (
        <g key={id} data-role={role} transform={`translate(${pointOf(id)})`}>
          {events.some(({ by }) => by === id) && <circle className="acting" r={20} />}
          <circle r={16} />
          <text y={5} textAnchor="middle">
            {id}
          </text>
        </g>
      ))}
    </svg>
  );
}
