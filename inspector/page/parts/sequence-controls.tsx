/** The controls of the sequence view: columns, message filters, and following a single put. */
import { useState } from 'react';
import type { MessageFilter } from '../model/messages.js';
import { type Followed, lastPut } from '../model/put/put-trace.js';
import type { View } from '../view.js';

interface ControlsProps {
  readonly filter: MessageFilter;
  readonly setFilter: (filter: MessageFilter) => void;
  readonly names: readonly string[];
}

export function Controls({ filter, setFilter, names }: ControlsProps) {
  const { scope } = filter;
  return (
    <>
      <select
        aria-label="Columns"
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
        <option value="between">members</option>
        {names.map((name) => (
          <option key={name} value={`inside ${name}`}>
            actors of {name}
          </option>
        ))}
        <option value="all">all actors</option>
      </select>
      <input
        aria-label="Filter the messages"
        type="search"
        placeholder="Filter"
        value={filter.words}
        onChange={({ target }) => setFilter({ ...filter, words: target.value })}
      />
      <label title="Also shows health checks">
        <input
          type="checkbox"
          checked={filter.withTicks}
          onChange={({ target }) => setFilter({ ...filter, withTicks: target.checked })}
        />{' '}
        ticks and heartbeats
      </label>
    </>
  );
}

interface FollowingProps {
  readonly view: View;
  readonly followed: Followed | null;
  readonly follow: (put: Followed | null) => void;
}

export function Following({ view, followed, follow }: FollowingProps) {
  const revision = Math.max(...view.members.values().map(({ summary }) => summary?.revision ?? 0));
  /** The revision at which no put was found. At any other there may be one. */
  const [searched, setSearched] = useState<number>();
  if (followed !== null) {
    return (
      <>
        <span>One put, from proposal to apply: {Math.round(followed.until_ms - followed.from_ms)} ms.</span>
        <button type="button" className="strong" onClick={() => follow(null)}>
          Show all messages
        </button>
      </>
    );
  }
  const begin = (): void => {
    const put = lastPut(view.recording.newestFirst(view.at_ms));
    setSearched(put === undefined ? revision : undefined);
    if (put !== undefined) follow(put);
  };
  return (
    <>
      <button type="button" onClick={begin} data-follow="put">
        Trace the last put
      </button>
      {searched === revision && (
        <span role="status">No recent put was fully recorded. Click “Put a key and follow it” first.</span>
      )}
    </>
  );
}
