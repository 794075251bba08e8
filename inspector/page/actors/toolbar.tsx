/** The toolbar above the picture: the member selector, a button that puts a key, and the member's drills. */
import { useState } from 'react';
import { statusOf } from '../model/member-status.js';
import type { Member } from '../model/member.js';
import { Badge, Controls } from '../parts/member-card.js';
import { linkToActor } from '../route.js';
import type { PageStore } from '../store.js';
import type { View } from '../view.js';

interface Props {
  readonly store: PageStore;
  readonly view: View;
  readonly names: readonly string[];
  readonly member: Member;
  readonly actor: string;
}

export function Toolbar({ store, view, names, member, actor }: Props) {
  const [error, setError] = useState('');
  const put = async (): Promise<void> => {
    store.goLive();
    const answer = await store.put();
    setError(answer.ok ? '' : `The put failed: ${answer.error}.`);
  };
  return (
    <div className="actors-toolbar">
      <nav aria-label="Members">
        {names.map((name) => (
          <a key={name} href={linkToActor({ member: name, actor })} aria-current={name === member.name}>
            {name} <Badge status={statusOf(name, view.members, view.ages_ms.get(name))} />
          </a>
        ))}
      </nav>
      {view.file === null && (
        <button type="button" className="strong" title="Writes quorate/inspector/hello" onClick={() => void put()}>
          Put a key
        </button>
      )}
      <span className="space refused" role="alert">
        {error}
      </span>
      <Controls key={member.name} store={store} view={view} name={member.name} />
    </div>
  );
}
