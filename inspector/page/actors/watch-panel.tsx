/** The watch hub's panel: its watchers by phase, and the slowest of them. */
import type { WatcherSummary, WatchHubSummary } from '../../../common/api/actor-summaries.js';
import { grouped, sizeText } from '../../../common/text/amounts.js';
import type { Member } from '../model/member.js';
import { linkToActor } from '../route.js';
import { useClientNames } from './client-names.js';
import { notReading } from './problems.js';
import { summariesOf, watchersAt } from './status.js';
import { Figures, Idle, Name, type PanelProps } from './widgets.js';

export function WatchPanel({ view, member, reporting, actor, hub }: PanelProps & { readonly hub: WatchHubSummary }) {
  const clientName = useClientNames(view);
  const serving = reporting.filter((each) => each.name !== member.name && watchersAt(each) > 0);
  const watchers = hub.slowest;
  if (watchers.length === 0 && serving.length > 0) return <Elsewhere name={member.name} serving={serving} />;
  const lagging = hub.lagging + watchers.filter(({ phase }) => phase === 'paused').length;
  return (
    <>
      <Figures
        figures={[
          { label: 'live', value: grouped(hub.live), note: 'get events at once' },
          { label: 'lagging', value: grouped(lagging), note: 'client is not reading', isBad: lagging > 0 },
          { label: 'catching up', value: grouped(hub.catching_up), note: 'read from the store' },
          { label: 'events sent', value: grouped(hub.events_sent), note: `by ${member.name}` },
        ]}
      />
      {watchers.length === 0 ? (
        <Idle actor={actor}>Nobody is watching.</Idle>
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

/** Lists the members that have watchers, instead of figures that would all be 0. */
function Elsewhere({ name, serving }: { readonly name: string; readonly serving: readonly Member[] }) {
  return (
    <>
      <p className="idle">
        Nobody is watching at {name}. Every member applies every change, so a client may watch at any of them.
      </p>
      <table className="rows">
        <caption>The watchers at other members</caption>
        <thead>
          <tr>
            <th className="wide">member</th>
            <th className="number">watchers</th>
            <th className="number">events sent</th>
          </tr>
        </thead>
        <tbody>
          {serving.map((each) => (
            <tr key={each.name}>
              <td className="wide">
                <a href={linkToActor({ member: each.name, actor: 'watchHub' })}>{each.name} / watchHub</a>
              </td>
              <td className="number">{grouped(watchersAt(each))}</td>
              <td className="number">{grouped(summariesOf(each).watchHub?.events_sent ?? 0)}</td>
            </tr>
          ))}
        </tbody>
      </table>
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
