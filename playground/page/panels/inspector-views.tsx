/** Shows a session in the inspector's pictures: the sequence of messages, and each member's statechart. */
import { useLayoutEffect, useRef, useState } from 'react';
import type { MemberId } from '../../../common/raft-types.js';
import { allFolded } from '../../../inspector/page/model/chart/layout.js';
import type { Taken } from '../../../inspector/page/model/member.js';
import type { Message } from '../../../inspector/page/model/messages.js';
import { ChartView } from '../../../inspector/page/parts/chart-view.js';
import { SequencePicture } from '../../../inspector/page/parts/sequence-picture.js';
import { raftChart } from '../../../machines/raft/raft.machine.js';
import { messageWords } from '../../player/format.js';
import { lastRoleChange, type Step } from '../../player/session.js';
import { isPeerMessage } from '../../explain/events.js';
import { capitalized, membersText } from '../../explain/note.js';
import { newestLeader } from '../../player/view.js';
import { useMoment } from '../picture/motion.js';
import type { Player } from '../use-player.js';

/** The inspector's pictures count time. At this pace a transition stays lit for two steps. */
const STEP_MS = 2000;
const whenText = (at_ms: number): string => `step ${at_ms / STEP_MS}`;
const MESSAGES_MAX = 200;
const definition = JSON.stringify(raftChart.config);

/** The steps up to the one that is shown, with their times. A scenario may start a new cluster on its way. */
function pastOf({ session, at }: Player): readonly { readonly step: Step; readonly at_ms: number }[] {
  const past = session.steps.slice(0, at + 1).map((step, i) => ({ step, at_ms: i * STEP_MS }));
  return past.slice(past.findLastIndex(({ step }) => step.isStart));
}

export function Trace({ player }: { readonly player: Player }) {
  const { move, events } = player.step;
  return (
    <>
      <Sequence player={player} />
      <p className="hint">
        The events and effects of this step. <code>3/t2</code> is index 3, term 2. <code>-&gt;2</code> sends to member
        2.
      </p>
      <pre className="effects code">
        <b>{move.command}</b>
        {events.flatMap(({ lines }) => lines.map((line) => `\n${line}`)).join('')}
      </pre>
    </>
  );
}

function Sequence({ player }: { readonly player: Player }) {
  const box = useRef<HTMLDivElement>(null);
  const [width, setWidth] = useState(0);
  useLayoutEffect(() => {
    setWidth(box.current?.clientWidth ?? 0);
    box.current?.scrollTo({ top: box.current.scrollHeight });
  }, [player.step]);
  const messages = pastOf(player).flatMap(({ step, at_ms }) =>
    step.events.flatMap(({ by, event }, i): Message[] => {
      if (!isPeerMessage(event) || event.from === by) return [];
      const way = { from: `${event.from}`, to: `${by}`, isBetweenMembers: true };
      return [{ ...way, key: `${at_ms} ${i}`, at_ms, type: event.type, fields: { message: messageWords(event) } }];
    }),
  );
  return (
    <>
      <p className="hint">The delivered messages. Select one to go back to its step.</p>
      <div className="scroll" ref={box} tabIndex={0}>
        <SequencePicture
          messages={messages.slice(-MESSAGES_MAX)}
          columns={player.step.members.map(({ id }) => `${id}`)}
          width={width}
          chosen={messages.findLast(({ at_ms }) => at_ms === player.at * STEP_MS)?.key}
          choose={({ at_ms }) => player.goTo(at_ms / STEP_MS)}
          whenText={whenText}
        />
      </div>
    </>
  );
}

/** The chart of one member: of the last that has changed its state, until the reader chooses another. */
export function Chart({ player }: { readonly player: Player }) {
  const [chosen, choose] = useState<MemberId>();
  const { members } = player.step;
  const events = pastOf(player).flatMap(({ step }) => step.events);
  const shownId = chosen ?? events.findLast(({ state, stateBefore }) => state !== stateBefore)?.by;
  const member = members.find(({ id }) => id === shownId) ?? members[0];
  if (member === undefined) return null;
  return (
    <div className="statechart" data-role={member.role}>
      <div className="buttons">
        {members.map(({ id }) => (
          <button key={id} className="small" aria-pressed={id === member.id} onClick={() => choose(id)}>
            Member {id}
          </button>
        ))}
      </div>
      <ChartView
        actor={{ definition, value: member.chartState, taken: transitionsOf(player, member.id) }}
        at_ms={player.at * STEP_MS}
        unfolded={member.role}
        whenText={whenText}
      />
    </div>
  );
}

/** The chart of the member that has just changed its role, or else of the leader. */
export function RoleChart({ player }: { readonly player: Player }) {
  const { shown, isArriving } = useMoment(player);
  const change = lastRoleChange(player.session, isArriving ? player.at - 1 : player.at);
  const running = shown.members.filter(({ role }) => role !== 'stopped');
  const member = running.find(({ id }) => id === change?.by[0]) ?? newestLeader(shown) ?? running[0];
  const taken = { at_ms: 0, source: `raft.${change?.from}`, targets: [`raft.${change?.to}`], guard: '', event: '' };
  return (
    <section className="role-chart">
      <h2>Statechart{member !== undefined && ` of member ${member.id}`}</h2>
      {change !== undefined && (
        <p className="role-change">
          {capitalized(membersText(change.by))}:<b data-role={change.from}>{change.from}</b>
          <span>{change.label}</span>
          <b data-role={change.to}>{change.to}</b>
        </p>
      )}
      <ChartView
        actor={{ definition, value: member?.chartState, taken: change === undefined ? [] : [taken] }}
        at_ms={0}
        unfolded={allFolded}
      />
    </section>
  );
}

/** The member's changes of state since it last started. */
function transitionsOf(player: Player, id: MemberId): readonly Taken[] {
  const past = pastOf(player);
  const lastStop = past.findLastIndex(({ step }) =>
    step.members.some((each) => each.id === id && each.role === 'stopped'),
  );
  return past.slice(lastStop + 1).flatMap(({ step, at_ms }) =>
    step.events
      .filter(({ by, state, stateBefore }) => by === id && state !== stateBefore)
      .map(({ event, state, stateBefore }) => ({
        at_ms,
        source: `raft.${stateBefore}`,
        targets: [`raft.${state}`],
        guard: '',
        event: event.type,
      })),
  );
}
