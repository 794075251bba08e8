/** The cluster as a picture: members with their timers and stored values, their connections, and what travels. */
import { type KeyboardEvent, useState } from 'react';
import type { MemberId } from '../../../common/raft-types.js';
import { quorumSize } from '../../../machines/raft/quorum.js';
import type { Step } from '../../player/session.js';
import { type MemberView, newestLeader } from '../../player/view.js';
import { roleLabel, shownRole } from '../labels.js';
import { MemberButtons } from '../member-buttons.js';
import type { Player } from '../use-player.js';
import { memberRadius, pathThrough, placeOf, translate, valueOffset, viewBox } from './geometry.js';
import { type Moment, useMoment } from './motion.js';
import { Client, ClientLines, Messages } from './packets.js';

export function Picture({ player }: { readonly player: Player }) {
  const moment = useMoment(player);
  const [selectedId, select] = useState<MemberId>();
  const selected = player.step.members.find(({ id }) => id === selectedId);
  const { shown } = moment;
  const voters = (newestLeader(shown) ?? shown.members.at(-1))?.voters.length ?? 0;
  return (
    <section className="stage" aria-label="The cluster">
      <svg viewBox={viewBox}>
        <Connections step={moment.step} />
        <ClientLines moment={moment} />
        <text className="quorum" x={476} y={20}>
          quorum: {quorumSize(voters)} of {voters}
        </text>
        {shown.members.map((member) => (
          <Member
            key={member.id}
            member={member}
            moment={moment}
            isSelected={member.id === selectedId}
            toggle={() => select(member.id === selectedId ? undefined : member.id)}
          />
        ))}
        <Messages moment={moment} />
        <Client moment={moment} />
      </svg>
      <div className="selection">
        {selected === undefined ? (
          <span className="hint">A ring is an election timer. Select a member to act on it.</span>
        ) : (
          <MemberButtons member={selected} player={player} />
        )}
      </div>
    </section>
  );
}

function Connections({ step: { members, side } }: { readonly step: Step }) {
  const pathOf = (ids: readonly MemberId[]) => pathThrough(ids.map((id) => placeOf(id, members.length)));
  const all = members.map(({ id }) => id);
  const sides = [all.filter((id) => side.includes(id)), all.filter((id) => !side.includes(id))];
  const isSplit = sides.every((ids) => ids.length > 0);
  return (
    <>
      {isSplit && sides.map((ids, i) => <path key={i} className="side" data-side={i} d={pathOf(ids)} />)}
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
  readonly isSelected: boolean;
  readonly toggle: () => void;
}

function Member({ member, moment, isSelected, toggle }: MemberProps) {
  const { id, currentTerm, storedValue, isIsolated } = member;
  const place = placeOf(id, moment.step.members.length);
  const timer = timerShare(member, moment);
  const onKeyDown = ({ key }: KeyboardEvent) => {
    if (key === 'Enter' || key === ' ') toggle();
  };
  return (
    <g
      className="node"
      data-role={shownRole(member)}
      transform={translate(place)}
      role="button"
      tabIndex={0}
      aria-pressed={isSelected}
      aria-label={`Member ${id}, ${roleLabel(member)} in term ${currentTerm}, value ${storedValue ?? 'none'}`}
      onClick={toggle}
      onKeyDown={onKeyDown}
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
      <g className="value" data-empty={storedValue === null} transform={translate(valueOffset(place))}>
        <rect x={-38} y={-11} width={76} height={22} rx={5} />
        <text y={4.5}>{storedValue === null ? 'no value' : `value ${storedValue}`}</text>
      </g>
    </g>
  );
}
