/** The list of incidents that the members have logged or this page has seen. Each row expands to its log lines. */
import { useEffect, useMemo, useState } from 'react';
import { counted } from '../../../common/text/amounts.js';
import { completeSinceText } from '../../../doctor/incidents/complete-since.js';
import { incidentsIn, WEIGHT } from '../../../doctor/incidents/incidents.js';
import type { PastEvent } from '../../../doctor/rules/examination.js';
import { call } from '../keys/live.js';
import type { PageStore } from '../store.js';
import type { View } from '../view.js';
import { type Line, matches, type Row, rowsOf } from '../model/event-rows.js';
import { withFullFields } from '../model/logged.js';
import { momentText, timeText } from '../model/format.js';

const seen_max = 200;

export function EventList({ store, view }: { readonly store: PageStore; readonly view: View }) {
  const [search, setSearch] = useState('');
  const [onlyWarnings, setOnlyWarnings] = useState(false);
  const { events, caveat } = useRemembered(view);
  const since = view.examined?.diagnosis?.complete_since;
  const until_ms = view.isLive ? Infinity : view.at_ms;
  const incidents = useMemo(() => incidentsIn(events), [events]);
  const seen = store.eventLog.entries.filter(({ at_ms }) => at_ms <= until_ms).slice(-seen_max);
  const rows = rowsOf(incidents, seen).filter(({ at_ms }) => at_ms <= until_ms);
  const shown = rows.filter((row) => (row.isWarning || !onlyWarnings) && (search === '' || matches(row, search)));
  const goTo = ({ at_ms, clock_offset_ms = 0 }: Line) => {
    const recorded_ms = at_ms + clock_offset_ms;
    return recorded_ms >= view.span.from_ms ? () => store.goTo(recorded_ms) : undefined;
  };
  return (
    <section id="happened" className="panel" aria-label="Events">
      <div className="controls">
        <h2>Events</h2>
        <span className="hint space" role="status">
          {shown.length < rows.length && `${shown.length} of `}
          {counted(rows.length, 'event')}
        </span>
        <input
          type="search"
          aria-label="Search the events"
          placeholder="Search"
          value={search}
          onChange={({ target }) => setSearch(target.value)}
        />
        <label>
          <input type="checkbox" checked={onlyWarnings} onChange={() => setOnlyWarnings(!onlyWarnings)} /> Warnings only
        </label>
      </div>
      <ol className="happenings">
        {shown.map((row) => (
          <EventRow
            key={row.id}
            row={row}
            goTo={goTo}
            isCurrent={view.file !== null || view.freshness.state === 'live'}
          />
        ))}
      </ol>
      {shown.length === 0 && <p className="quiet">{rows.length === 0 ? 'No events yet.' : 'No event matches.'}</p>}
      <p className="hint caveat">
        {since !== undefined && completeSinceText(since)} {caveat}
      </p>
    </section>
  );
}

interface RowProps {
  readonly row: Row;
  /** False while no member reports, so that an open incident may have ended. */
  readonly isCurrent: boolean;
  /** Undefined for a line from before the page's recording. */
  readonly goTo: (line: Line) => (() => void) | undefined;
}

function EventRow({ row: { at_ms, text, isWarning, isOpen, isDrill, weight, lines }, isCurrent, goTo }: RowProps) {
  const [isExpanded, setExpanded] = useState(false);
  return (
    <li data-level={isWarning ? 'warn' : 'info'}>
      <details onToggle={({ currentTarget }) => setExpanded(currentTarget.open)}>
        <summary>
          <time>{momentText(at_ms)}</time>
          <span className={weight < WEIGHT.other ? 'sentence quiet' : 'sentence'}>
            {isOpen && <b className="ongoing">{isCurrent ? 'ongoing' : 'at the last check'}</b>}{' '}
            {isDrill && <b className="drill">drill</b>} {text}
          </span>
          <span className="hint">{counted(lines.length, 'line')}</span>
        </summary>
        <ol>{isExpanded && lines.map((line, i) => <LogLine key={i} line={line} go={goTo(line)} />)}</ol>
      </details>
    </li>
  );
}

function LogLine({ line, go }: { readonly line: Line; readonly go: (() => void) | undefined }) {
  const time = <time>{timeText(line.at_ms)}</time>;
  return (
    <li>
      {go === undefined ? (
        time
      ) : (
        <button type="button" title="Show the cluster at this time" onClick={go}>
          {time}
        </button>
      )}
      <span>
        <b>{line.member}</b> {line.text} <span className="hint">{line.details ?? '(seen by this page)'}</span>
      </span>
    </li>
  );
}

/** The members' events, in full if this page may read keys. `caveat` says what is missing. */
function useRemembered({ examined, logged }: View): { readonly events: readonly PastEvent[]; readonly caveat: string } {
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
  const events = useMemo(() => (full ? withFullFields(logged.events, full) : logged.events), [logged, full]);
  if (examined !== null && examined.diagnosis?.events === undefined)
    return { events, caveat: 'No member has sent its earlier events. With authentication, they need the role root.' };
  if (isDenied) return { events, caveat: 'Keys, clients and errors are hidden, because this page may not read keys.' };
  return { events, caveat: '' };
}
