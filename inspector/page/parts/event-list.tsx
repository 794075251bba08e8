/** The event log as a list; a click on a line jumps to its time. */
import type { PageStore } from '../store.js';
import type { View } from '../view.js';
import { timeText } from '../model/format.js';

const shown_max = 200;

export function EventList({ store, view }: { readonly store: PageStore; readonly view: View }) {
  const until = view.isLive ? Infinity : view.at_ms;
  const entries = store.eventLog.entries
    .filter(({ at_ms }) => at_ms <= until)
    .slice(-shown_max)
    .reverse();
  return (
    <section id="happened" className="panel" aria-label="Events">
      <h2>Events</h2>
      <p className="hint">
        Elections, outages and membership changes, newest first. Click an event to jump to its time.
      </p>
      {entries.length === 0 ? (
        <p className="quiet">No events yet.</p>
      ) : (
        <ol className="happenings">
          {entries.map(({ at_ms, member, text }, i) => (
            <li key={`${at_ms} ${member} ${text} ${i}`}>
              <button type="button" onClick={() => store.goTo(at_ms)}>
                <time>{timeText(at_ms)}</time> <b>{member}</b> {text}
              </button>
            </li>
          ))}
        </ol>
      )}
    </section>
  );
}
