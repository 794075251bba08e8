/** The cluster as a picture: members with their timers and stored values, their connections, and what travels. */
import type { MemberId } from '../../../common/raft-types.js';
import { plural } from '../../../common/text/amounts.js';
import { quorumSize } from '../../../machines/raft/quorum.js';
import { type Client, clientsOf } from '../../player/client.js';
import type { Step } from '../../player/session.js';
import { type MemberView, newestLeader } from '../../player/view.js';
import { roleLabel, shownRole } from '../labels.js';
import type { Player } from '../use-player.js';
import { clientPlace, memberRadius, pathThrough, placeOf, translate, valueOffset, viewBox } from './geometry.js';
import { type Moment, useMoment } from './motion.js';
import { ClientBox, Messages } from './packets.js';
import { type Selectable, Selection, useSelection } from './selection.js';

export function Picture({ player }: { readonly player: Player }) {
  const moment = useMoment(player);
  const { selected, selectable } = useSelection();
  const clients = clientsOf(player.step.requests, player.step.members);
  const { shown } = moment;
  const voters = (newestLeader(shown) ?? shown.members.at(-1))?.voters.length ?? 0;
  return (
    <section className="stage" aria-label="The cluster">
      <svg viewBox={viewBox}>
        <Connections step={moment.step} clients={clients} />
        <text className="quorum" x={240} y={5}>
          quorum: {quorumSize(voters)} of {voters}
        </text>
        {shown.members.map((member) => (
          <Member key={member.id} member={member} moment={moment} selectable={selectable} />
        ))}
        {clients.map((client, i) => (
          <ClientBox key={i} client={client} position={i} moment={moment} />
        ))}
        <Messages moment={moment} selectable={selectable} />
      </svg>
      <div className="selection">
        <Selection selected={selected} player={player} />
      </div>
    </section>
  );
}

function Connections({
  step: { members, side },
  clients,
}: {
  readonly step: Step;
  readonly clients: readonly Client[];
}) {
  const pathOf = (ids: readonly MemberId[]) => pathThrough(ids.map((id) => placeOf(id, members.length)));
  const all = members.map(({ id }) => id);
  const sides = [all.filter((id) => side.includes(id)), all.filter((id) => !side.includes(id))];
  const isSplit = sides.every((ids) => ids.length > 0);
  // A side's area reaches out to its client.
  const areaOf = (ids: readonly MemberId[]) => {
    const arms = clients.map(({ near }, i) =>
      ids.includes(near) ? pathThrough([clientPlace(i), placeOf(near, members.length)]) : '',
    );
    return `${pathOf(ids)}Z${arms.join('')}`;
  };
  return (
    <>
      {isSplit && sides.map((ids, i) => <path key={i} className="side" data-side={i} d={areaOf(ids)} />)}
      {members.flatMap(({ id, reaches }) =>
        all
          .filter((other) => other < id)
          .map((other) => (
            <path key={`${id} ${other}`} className="link" data-cut={!reaches.includes(other)} d={pathOf([id, other])} />
          )),
      )}
    </>
  );
}

/** The share of a member's election timeout that is left. While messages arrive, the step's ticks are taken off it. */
function timerShare({ id, ticks, electionTimer }: MemberView, { step, isArriving, share }: Moment): number | null {
  if (electionTimer === null) return null;
  const passed_ticks = Math.max(0, (step.members.find((each) => each.id === id)?.ticks ?? 0) - ticks);
  const left_ticks = electionTimer.left_ticks - (isArriving ? passed_ticks * share : 0);
  return Math.max(0, left_ticks / electionTimer.timeout_ticks);
}

interface MemberProps {
  readonly member: MemberView;
  readonly moment: Moment;
  readonly selectable: Selectable;
}

function Member({ member, moment, selectable }: MemberProps) {
  const { id, currentTerm, role, votes, storedValue, isIsolated } = member;
  const place = placeOf(id, moment.step.members.length);
  const timer = timerShare(member, moment);
  const votesWidth = role === 'preCandidate' ? 86 : 62;
  return (
    <g
      className="node"
      data-role={shownRole(member)}
      transform={translate(place)}
      aria-label={`Member ${id}, ${roleLabel(member)} in term ${currentTerm}, value ${storedValue ?? 'none'}`}
      {...selectable(`member ${id}`)}
    >
      <circle className="halo" r={memberRadius + 13} data-isolated={isIsolated} />
      {timer !== null && (
        <g transform="rotate(-90)">
          <circle className="timer-track" r={memberRadius + 6} />
          <circle
            className="timer"
            data-low={timer < 0.4}
            r={memberRadius + 6}
            pathLength={1}
            strokeDasharray={`${timer} 1`}
          />
        </g>
      )}
      <circle className="body" r={memberRadius} />
      <text className="name" y={-13}>
        {id}
      </text>
      <text className="role" y={6}>
        {roleLabel(member)}
      </text>
      <text y={23}>term {currentTerm}</text>
      {votes !== null && (
        <g className="votes">
          <rect x={-votesWidth / 2} y={30} width={votesWidth} height={20} rx={10} />
          <text y={44.5}>
            {votes} {plural(votes, role === 'preCandidate' ? 'pre-vote' : 'vote')}
          </text>
        </g>
      )}
      <g className="value" data-empty={storedValue === null} transform={translate(valueOffset(place))}>
        <rect x={-38} y={-11} width={76} height={22} rx={5} />
        <text y={4.5}>{storedValue === null ? 'no value' : `value ${storedValue}`}</text>
      </g>
    </g>
  );
}
