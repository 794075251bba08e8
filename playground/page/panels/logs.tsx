/** The members' logs, one below the other so that they line up as in the Raft paper. */
import { useEffect, useRef } from 'react';
import type { MemberId } from '../../../common/raft-types.js';
import { goneEntries } from '../../explain/changes.js';
import { entryWords } from '../../player/format.js';
import type { MemberView } from '../../player/view.js';
import { logLabel, roleLabel, shownRole } from '../labels.js';
import { MemberButtons } from '../member-buttons.js';
import type { Player } from '../use-player.js';

export function Logs({ player }: { readonly player: Player }) {
  const { members } = player.step;
  const lastIndex = Math.max(...members.map(({ snapshotIndex, log }) => snapshotIndex + log.length));
  const table = useRef<HTMLDivElement>(null);
  useEffect(() => {
    table.current?.scrollTo({ left: table.current.scrollWidth });
  }, [player.step]);
  return (
    <>
      <div className="members" ref={table}>
        <div>
          <div className="indexes hint" aria-hidden>
            <span className="who">index</span>
            {Array.from({ length: lastIndex }, (_, i) => (
              <span key={i}>{i + 1}</span>
            ))}
          </div>
          {members.map((member) => (
            <Member key={member.id} member={member} player={player} />
          ))}
        </div>
      </div>
      <div className="below-logs hint">
        <p className="buttons">
          {['in memory', 'on disk', 'committed'].map((state) => (
            <span key={state} className="entry" data-state={state}>
              {state}
            </span>
          ))}
        </p>
        <Partition player={player} />
      </div>
    </>
  );
}

function Member({ member, player }: { readonly member: MemberView; readonly player: Player }) {
  const { id, currentTerm, votedFor, snapshotIndex, isIsolated } = member;
  const before = player.before?.members.find((each) => each.id === id) ?? member;
  const gone = goneEntries(member, before, player.step);
  return (
    <article data-member={id} data-role={shownRole(member)} aria-label={`Member ${id}`}>
      <div className="who" title={`In term ${currentTerm} it has voted for ${votedFor ?? 'nobody'}`}>
        <h3>Member {id}</h3>
        <span className="role">{roleLabel(member)}</span>
        <span className="hint">{isIsolated ? 'isolated' : `voted for ${votedFor ?? '–'}`}</span>
      </div>
      <div className="entries">
        <ol className="log" aria-label="Log">
          {snapshotIndex > 0 && (
            <li className="entry" data-state="committed" style={{ gridColumn: `span ${snapshotIndex}` }}>
              <b>snapshot</b> to {snapshotIndex}
            </li>
          )}
          {member.log.map(({ entry, state }) => (
            <li
              key={`${entry.index} ${entry.term}`}
              className="entry"
              data-state={state}
              data-kind={entry.kind}
              data-term={entry.term % 5}
              title={`${entryWords(entry)}, ${state}`}
            >
              <b>{logLabel(entry)}</b> term {entry.term}
            </li>
          ))}
        </ol>
        {gone.length > 0 && (
          <span className="gone">
            <s>{gone.map(logLabel).join(', ')}</s> gone
          </span>
        )}
      </div>
      <MemberButtons member={member} player={player} />
    </article>
  );
}

/** The members that are pressed reach only each other. */
function Partition({ player: { step, act } }: { readonly player: Player }) {
  const { members, side } = step;
  const toggled = (id: MemberId) => (side.includes(id) ? side.filter((each) => each !== id) : [...side, id]);
  return (
    <div className="buttons" role="group" aria-label="Partition">
      Split off:
      {members.map(({ id }) => (
        <button
          key={id}
          className="small"
          aria-pressed={side.includes(id)}
          onClick={() => act(['partition', ...toggled(id)].join(' '))}
        >
          {id}
        </button>
      ))}
    </div>
  );
}
