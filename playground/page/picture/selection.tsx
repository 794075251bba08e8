/** The member or message that the reader has selected in the picture, and its details below the picture. */
import { type KeyboardEvent, useState } from 'react';
import { capitalized } from '../../explain/note.js';
import { messageFields } from '../labels.js';
import { MemberButtons } from '../member-buttons.js';
import type { Player } from '../use-player.js';

export function useSelection() {
  const [selected, select] = useState<string>();
  /** The attributes that make a shape a button. `key` is like "member 2" or "message 17". */
  const selectable = (key: string) => {
    const toggle = () => select(key === selected ? undefined : key);
    const onKeyDown = (event: KeyboardEvent) => {
      if (event.key === 'Enter' || event.key === ' ') toggle();
    };
    return { role: 'button', tabIndex: 0, 'aria-pressed': key === selected, onClick: toggle, onKeyDown };
  };
  return { selected, selectable };
}

export type Selectable = ReturnType<typeof useSelection>['selectable'];

export function Selection({ selected, player }: { readonly selected: string | undefined; readonly player: Player }) {
  const { members, messages, lost } = player.step;
  const member = members.find(({ id }) => selected === `member ${id}`);
  const envelope = [...messages, ...lost].find(({ serial }) => selected === `message ${serial}`);
  if (envelope !== undefined) {
    return (
      <p className="message-fields">
        <b>
          {capitalized(envelope.message.type)} from {envelope.from} to {envelope.to}
        </b>
        {messageFields(envelope.message).map(([name, value]) => (
          <code key={name}>
            {name} <b>{value}</b>
          </code>
        ))}
      </p>
    );
  }
  if (member === undefined) return <span className="hint">A ring is a timer. Select a member or a message.</span>;
  return (
    <>
      {member.role === 'leader' && (
        <table className="code">
          <tbody>
            {(['id', 'nextIndex', 'matchIndex'] as const).map((field) => (
              <tr key={field}>
                <th scope="row">{field === 'id' ? 'member' : field}</th>
                {member.progress.map((peer) => (
                  <td key={peer.id}>{peer[field]}</td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      )}
      <MemberButtons member={member} player={player} />
    </>
  );
}
