/** One time line of the events that the members remember, and of those that this page has seen. */
import { memo, useEffect, useState } from 'react';
import type { PastEvent } from '../../../doctor/rules/examination.js';
import { call } from '../keys/live.js';
import type { PageStore } from '../store.js';
import type { View } from '../view.js';
import type { LoggedEvent } from '../model/event-log.js';
import { momentText } from '../model/format.js';

const seen_max = 200;
/** While the page records, it has its own lines for these. */
const seen_codes = ['role-changed', 'leader-elected'];

type Entry = LoggedEvent & Partial<PastEvent>;

export function EventList({ store, view }: { readonly store: PageStore; readonly view: View }) {
  const [chosen, choose] = useState('');
  const { events, caveat } = useRemembered(view.examined);
  const isRecorded = ({ at_ms }: Entry): boolean => at_ms >= view.span.from_ms;
  const hasHappened = ({ at_ms }: Entry): boolean => view.isLive || at_ms <= view.at_ms;
  const seen = store.eventLog.entries.filter(hasHappened).slice(-seen_max);
  const unseen = events.filter((each) => !isRecorded(each) || !seen_codes.includes(each.code));
  const all: Entry[] = chosen === '' ? [...unseen, ...seen] : events.filter(({ code }) => code === chosen);
  const entries = all.filter(hasHappened).sort((a, b) => a.at_ms - b.at_ms);
  const codes = [...new Set(['', chosen, ...events.map(({ code }) => code)])].sort();
  return (
    <section id="happened" className="panel" aria-label="Events">
      <h2>Events</h2>
      <p className="hint">
        Elections, outages, slow requests and more, newest first. Click an event that this page has recorded to jump to
        its time. {caveat}
      </p>
      <select aria-label="Kind of event" value={chosen} onChange={({ target }) => choose(target.value)}>
        {codes.map((code) => (
          <option key={code} value={code}>
            {code || 'All kinds'}
          </option>
        ))}
      </select>
      {entries.length === 0 ? (
        <p className="quiet">No events yet.</p>
      ) : (
        <ol className="happenings" tabIndex={0}>
          {entries
            .map((entry, i) => <Row key={i} entry={entry} goTo={isRecorded(entry) ? store.goTo : null} />)
            .reverse()}
        </ol>
      )}
    </section>
  );
}

const Row = memo(function Row({ entry, goTo }: { readonly entry: Entry; readonly goTo: PageStore['goTo'] | null }) {
  const { at_ms, member, text, level, details } = entry;
  const line = (
    <>
      <time>{momentText(at_ms)}</time> <b>{member}</b> {text} {details && <span className="hint">{details}</span>}
    </>
  );
  return (
    <li data-level={level}>
      {goTo === null ? (
        <div>{line}</div>
      ) : (
        <button type="button" onClick={() => goTo(at_ms)}>
          {line}
        </button>
      )}
    </li>
  );
});

/** The members' events, in full if this page may read keys. `caveat` says what is missing. */
function useRemembered(examined: View['examined']): { readonly events: readonly PastEvent[]; readonly caveat: string } {
  const [full, setFull] = useState<readonly PastEvent[] | null>(null);
  const [isDenied, setDenied] = useState(false);
  useEffect(() => {
    if (!examined?.areEventsRedacted || isDenied) return undefined;
    let isWanted = true;
    void call('events', {}).then((response) => {
      if (!isWanted) return;
      setFull(response.ok ? response.result : null);
      setDenied(!response.ok && response.code === 'PermissionDenied');
    });
    return () => {
      isWanted = false;
    };
  }, [examined, isDenied]);
  if (examined === null) return { events: [], caveat: '' };
  const events = examined.diagnosis?.events;
  if (events === undefined) {
    return {
      events: [],
      caveat: 'No member has sent its earlier events. With authentication, they need the role root.',
    };
  }
  if (isDenied) return { events, caveat: 'Keys, clients and errors are hidden, because this page may not read keys.' };
  return { events: (examined.areEventsRedacted ? full : null) ?? events, caveat: '' };
}
