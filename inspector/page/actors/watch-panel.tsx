/** The watch hub's panel: its watchers by phase, and the slowest of them. */
import type { WatcherSummary, WatchHubSummary } from '../../../common/api/actor-summaries.js';
import { grouped, listed, sizeText } from '../../../common/text/amounts.js';
import { useClientNames } from './client-names.js';
import { notReading } from './problems.js';
import { summariesOf } from './status.js';
import { Figures, Idle, Name, type PanelProps } from './widgets.js';

export function WatchPanel({ view, member, actor, hub }: PanelProps & { readonly hub: WatchHubSummary }) {
  const clientName = useClientNames(view);
  const serving = [...view.members.values()].filter((each) => summariesOf(each).watchHub?.streams);
  const elsewhere = serving.length === 0 ? '' : ` There are watchers at ${listed(serving.map(({ name }) => name))}.`;
  const watchers = hub.slowest;
  const lagging = hub.lagging + watchers.filter(({ phase }) => phase === 'paused').length;
  return (
    <>
      <Figures
        figures={[
          { label: 'live', value: grouped(hub.live), note: 'get events at once' },
          { label: 'lagging', value: grouped(lagging), note: 'client is not reading', isBad: lagging > 0 },
          { label: 'catching up', value: grouped(hub.catching_up), note: 'read from the store' },
          { label: 'events sent', value: grouped(hub.events_sent), note: 'since the start' },
        ]}
      />
      {watchers.length === 0 ? (
        <Idle actor={actor}>
          Nobody is watching at {member.name}.{elsewhere}
        </Idle>
      ) : (
        <Slowest watchers={watchers} clientName={clientName} />
      )}
      {watchers.some(({ client }) => clientName(client) === client) && (
        <p className="hint">
          Clients have aliases here. Their names need the right to read keys, and are not recorded.
        </p>
      )}
    </>
  );
}

const phases: Readonly<Record<WatcherSummary['phase'], string>> = {
  live: 'live',
  lagging: 'lagging',
  catchingUp: 'catching up',
  polling: 'live (poll)',
  paused: 'paused',
};

interface SlowestProps {
  readonly watchers: readonly WatcherSummary[];
  readonly clientName: (alias: string) => string;
}

function Slowest({ watchers, clientName }: SlowestProps) {
  return (
    <table className="rows watchers">
      <caption>The slowest watchers, one for each stream</caption>
      <thead>
        <tr>
          <th className="wide">client</th>
          <th className="wide">keys</th>
          <th>phase</th>
          <th className="number" title="How many revisions it is behind">
            lag
          </th>
          <th className="number" title="Sent, but not acknowledged by the client">
            unread
          </th>
        </tr>
      </thead>
      <tbody>
        {watchers.map((watcher, position) => (
          <tr key={position} data-troubled={notReading(watcher)}>
            <td className="wide">
              <Name text={clientName(watcher.client)} />
            </td>
            <td className="wide">
              <Name text={watcher.keys} />
            </td>
            <td>{phases[watcher.phase]}</td>
            <td className="number">{grouped(watcher.lag)}</td>
            <td className="number">{watcher.phase === 'paused' ? '–' : sizeText(watcher.unread_bytes)}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}
