/** The controls of the sequence view: columns, message filters, and following a single put. */
import { useState } from 'react';
import { type Followed, lastPut, type MessageFilter } from '../model/messages.js';
import type { Recording } from '../model/recording.js';

interface ControlsProps {
  readonly filter: MessageFilter;
  readonly setFilter: (filter: MessageFilter) => void;
  readonly names: readonly string[];
}

export function Controls({ filter, setFilter, names }: ControlsProps) {
  const { scope } = filter;
  return (
    <div className="controls">
      <label>
        Columns{' '}
        <select
          value={scope.kind === 'inside' ? `inside ${scope.member}` : scope.kind}
          onChange={({ target: { value } }) =>
            setFilter({
              ...filter,
              scope: value.startsWith('inside ')
                ? { kind: 'inside', member: value.slice(7) }
                : { kind: value === 'all' ? 'all' : 'between' },
            })
          }
        >
          <option value="between">the members</option>
          {names.map((name) => (
            <option key={name} value={`inside ${name}`}>
              the actors of {name}
            </option>
          ))}
          <option value="all">all members and actors</option>
        </select>
      </label>
      <label>
        Only{' '}
        <input
          type="search"
          placeholder="a part of a name"
          value={filter.words}
          onChange={({ target }) => setFilter({ ...filter, words: target.value })}
        />
      </label>
      <label>
        <input
          type="checkbox"
          checked={filter.withTicks}
          onChange={({ target }) => setFilter({ ...filter, withTicks: target.checked })}
        />{' '}
        ticks and heartbeats
      </label>
    </div>
  );
}

interface FollowingProps {
  readonly recording: Recording;
  readonly at_ms: number;
  readonly nameOf: (member: string, sessionId: string) => string;
  readonly followed: Followed | null;
  readonly follow: (put: Followed | null) => void;
}

export function Following({ recording, at_ms, nameOf, followed, follow }: FollowingProps) {
  const [notice, setNotice] = useState('');
  if (followed !== null) {
    return (
      <>
        <span>
          One put, from its proposal until it was applied: {Math.round(followed.until_ms - followed.from_ms)} ms.
        </span>
        <button type="button" className="strong" onClick={() => follow(null)}>
          Show all messages again
        </button>
      </>
    );
  }
  const begin = (): void => {
    const put = lastPut(recording.newestFirst(at_ms), nameOf);
    setNotice(put === undefined ? 'No put was reported whole lately. Press “Put a key and follow it” at the top.' : '');
    if (put !== undefined) follow(put);
  };
  return (
    <>
      <button type="button" onClick={begin} data-follow="put">
        Show the last put alone
      </button>
      {notice !== '' && <span role="status">{notice}</span>}
    </>
  );
}
