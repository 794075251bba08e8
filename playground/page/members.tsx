/** The members, one below the other so that their logs line up as in the Raft paper, each with its buttons. */
import type { Entry } from '../../common/raft-types.js';
import { entryWords } from '../player/format.js';
import type { MemberView } from '../player/view.js';
import type { Player } from './use-player.js';

export function Members({ player }: { readonly player: Player }) {
  return (
    <section className="panel">
      <h2>Members and their logs</h2>
      <p className="hint legend">
        Entries:
        {['in memory', 'on disk', 'committed'].map((state) => (
          <span key={state} className="entry" data-state={state}>
            {state}
          </span>
        ))}
      </p>
      <div className="members">
        <div>
          {player.step.members.map((member) => (
            <Member key={member.id} member={member} player={player} />
          ))}
        </div>
      </div>
    </section>
  );
}

function Member({ member, player }: { readonly member: MemberView; readonly player: Player }) {
  const { id, role, currentTerm, votedFor, commitIndex, snapshotIndex, isIsolated } = member;
  const isStopped = role === 'stopped';
  const button = (label: string, command: string, isEnabled = !isStopped) => (
    <button className="small" disabled={!isEnabled} onClick={() => player.act(command)}>
      {label}
    </button>
  );
  return (
    <article data-member={id} data-role={role} aria-label={`Member ${id}`}>
      <div className="buttons">
        <h3>Member {id}</h3>
        <span className="badge">
          {role}
          {isIsolated && ', isolated'}
        </span>
        <span className="hint">
          term {currentTerm} · vote {votedFor ?? '–'} · commit {commitIndex}
        </span>
      </div>
      <ol className="log" aria-label="Log">
        {snapshotIndex > 0 && (
          <li className="entry" data-state="committed" style={{ gridColumn: `span ${snapshotIndex}` }}>
            <b>to {snapshotIndex}</b> snapshot
          </li>
        )}
        {member.log.map(({ entry, state }) => (
          <li
            key={entry.index}
            className="entry"
            data-state={state}
            data-term={entry.term % 5}
            title={`${entryWords(entry)}, ${state}`}
          >
            <b>
              {entry.index}/t{entry.term}
            </b>{' '}
            {contentOf(entry)}
          </li>
        ))}
      </ol>
      <div className="buttons">
        {button('Propose', `propose ${id} v${nextNumber(player, /propose \d+ v(\d+)/)}`)}
        {button('Read', `read ${id} ${nextNumber(player, /read \d+ (\d+)/)}`)}
        {button('Time out', `wait ${id}`)}
        {button('Save', `write ${id}`, member.hasPendingWrite)}
        {isStopped ? button('Restart', `restart ${id}`, true) : button('Stop', `crash ${id}`)}
        {isIsolated ? button('Connect', `heal ${id}`, true) : button('Isolate', `isolate ${id}`, true)}
      </div>
    </article>
  );
}

function contentOf(entry: Entry): string {
  if (entry.kind === 'command') return new TextDecoder().decode(entry.data);
  return entry.kind === 'empty' ? 'empty' : 'config';
}

/** A number above all that `pattern` finds in the commands so far, so that no value or read id is used twice. */
const nextNumber = ({ session, at }: Player, pattern: RegExp): number =>
  1 + Math.max(...session.steps.slice(0, at + 1).map(({ move }) => Number(pattern.exec(move.command)?.[1] ?? 0)));
