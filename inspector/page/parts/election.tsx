/** The last election in one line at the top of the page, with the offer to start the members that have ended. */
import { electionText } from '../model/failover.js';
import { clockText } from '../model/format.js';
import type { PageStore } from '../store.js';
import type { View } from '../view.js';
import { canBeStarted, StartButton } from './drills.js';

export function ElectionLine({ store, view }: { readonly store: PageStore; readonly view: View }) {
  const election = store.eventLog.electionAt(view.isLive ? Infinity : view.at_ms);
  if (election === undefined) return null;
  const ended = [...view.members.keys()].sort().filter((name) => canBeStarted(view, name));
  return (
    <div className="election">
      <p role="status">
        <time className="quiet">{clockText(election.at_ms)}</time> <b>{electionText(election)}</b>
      </p>
      {ended.map((name) => (
        <StartButton key={name} store={store} name={name} />
      ))}
      <span className="space" />
      <button type="button" className="small" onClick={() => document.getElementById('happened')?.scrollIntoView()}>
        Every step ↓
      </button>
    </div>
  );
}
