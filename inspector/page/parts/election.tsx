/** One line at the top of the page: the outcome of the last election, and buttons to restart dead members. */
import { electionText, supersededText } from '../model/failover.js';
import { clockText } from '../model/format.js';
import { leaderOf } from '../model/member-status.js';
import type { PageStore } from '../store.js';
import type { View } from '../view.js';
import { canBeStarted, StartButton } from './drills.js';

interface Props {
  readonly store: PageStore;
  readonly view: View;
  /** Whether the current view has the list of events further down. */
  readonly hasEventList: boolean;
}

export function ElectionLine({ store, view, hasEventList }: Props) {
  const { election } = view;
  if (election === undefined) return null;
  const leader = leaderOf(view.members, view.ages_ms);
  const isCurrent = leader?.name === election.leader;
  const ended = [...view.members.keys()].sort().filter((name) => canBeStarted(view, name));
  return (
    <div className="election">
      <p role="status">
        {isCurrent && <time className="quiet">{clockText(election.at_ms)}</time>}{' '}
        <b>{isCurrent ? electionText(election) : supersededText(election, leader?.name)}</b>
      </p>
      {ended.map((name) => (
        <StartButton key={name} store={store} name={name} />
      ))}
      <span className="space" />
      {hasEventList && (
        <button type="button" className="small" onClick={() => document.getElementById('happened')?.scrollIntoView()}>
          Events ↓
        </button>
      )}
    </div>
  );
}
