/** Shows a session in the inspector's pictures: the sequence of messages, and each member's statechart. */
import { useLayoutEffect, useRef, useState } from 'react';
import type { MemberId } from '../../common/raft-types.js';
import { valueText } from '../../inspector/page/model/chart.js';
import type { Taken } from '../../inspector/page/model/member.js';
import type { Message } from '../../inspector/page/model/messages.js';
import { ChartView } from '../../inspector/page/parts/chart-view.js';
import { SequencePicture } from '../../inspector/page/parts/sequence-picture.js';
import { raftChart } from '../../machines/raft/raft.machine.js';
import { messageWords } from '../player/format.js';
import type { Step } from '../player/session.js';
import { isPeerMessage } from './explain.js';
import type { Player } from './use-player.js';

/** The inspector's pictures count time. At this pace a transition stays lit for two steps. */
const step_ms = 2000;
const whenText = (at_ms: number): string => `step ${at_ms / step_ms}`;
const messages_max = 200;
const definition = JSON.stringify(raftChart.config);

/** The steps up to the one that is shown, with their times. A scenario may start a new cluster on its way. */
function pastOf({ session, at }: Player): readonly { readonly step: Step; readonly at_ms: number }[] {
  const past = session.steps.slice(0, at + 1).map((step, i) => ({ step, at_ms: i * step_ms }));
  return past.slice(past.findLastIndex(({ step }) => step.move.command.startsWith('nodes')));
}

export function Sequence({ player }: { readonly player: Player }) {
  const box = useRef<HTMLDivElement>(null);
  const [width, setWidth] = useState(0);
  useLayoutEffect(() => {
    setWidth(box.current?.clientWidth ?? 0);
    box.current?.scrollTo({ top: box.current.scrollHeight });
  }, [player.step]);
  const messages = pastOf(player).flatMap(({ step, at_ms }) =>
    step.events.flatMap(({ by, event }, i): Message[] => {
      if (!isPeerMessage(event) || event.from === by) return [];
      const [key, from, to] = [`${at_ms} ${i}`, `${event.from}`, `${by}`];
      return [
        { key, at_ms, from, to, type: event.type, fields: { message: messageWords(event) }, isBetweenMembers: true },
      ];
    }),
  );
  return (
    <section className="panel">
      <h2>Delivered messages</h2>
      <p className="hint">Select a message to go back to its step.</p>
      <div className="scroll" ref={box} tabIndex={0}>
        <SequencePicture
          messages={messages.slice(-messages_max)}
          columns={player.step.members.map(({ id }) => `${id}`)}
          width={width}
          chosen={messages.findLast(({ at_ms }) => at_ms === player.at * step_ms)?.key}
          choose={({ at_ms }) => player.goTo(at_ms / step_ms)}
          whenText={whenText}
        />
      </div>
    </section>
  );
}

export function Charts({ player }: { readonly player: Player }) {
  return (
    <section className="cards" aria-label="Statecharts">
      {player.step.members.map(({ id, role, value, progress }) => (
        <article key={id} className="card" data-role={role}>
          <h3>
            Member {id} <span className="badge">{role}</span>
          </h3>
          <ChartView
            actor={{ definition, value, taken: transitionsOf(player, id) }}
            at_ms={player.at * step_ms}
            unfolded={role}
            whenText={whenText}
          />
          {progress.map((peer) => (
            <code key={peer.id}>
              member {peer.id}: matchIndex {peer.matchIndex}, nextIndex {peer.nextIndex}
            </code>
          ))}
        </article>
      ))}
    </section>
  );
}

/** The member's changes of state since it last started. */
function transitionsOf(player: Player, id: MemberId): readonly Taken[] {
  let taken: Taken[] = [];
  let before = '';
  for (const { step, at_ms } of pastOf(player)) {
    for (const { by, event, state } of step.events) {
      if (by !== id || state === before) continue;
      taken.push({ at_ms, source: `raft.${before}`, targets: [`raft.${state}`], guard: '', event: event.type });
      before = state;
    }
    before = valueText(step.members.find((member) => member.id === id)?.value);
    if (before === '') taken = [];
  }
  return taken;
}
