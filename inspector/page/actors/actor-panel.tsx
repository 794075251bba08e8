/** What one actor is doing: its job, its chart if it has one, its summary, and the actors that it has started. */
import type { BriefSummary } from '../../../common/api/actor-summaries.js';
import { grouped } from '../../../common/text/amounts.js';
import { topOf } from '../model/chart/chart.js';
import { allFolded } from '../model/chart/layout.js';
import { rateText } from '../model/format.js';
import { type Actor, childrenOf } from '../model/member.js';
import { rateAt } from '../model/rate.js';
import { ChartView } from '../parts/chart-view.js';
import { linkToActor } from '../route.js';
import { ApplyPanel } from './apply-panel.js';
import { infoOf } from './catalog.js';
import { LeasePanel } from './lease-panel.js';
import { LogPanel } from './log-panel.js';
import { stateText, summariesOf, summaryOf } from './status.js';
import { WatchPanel } from './watch-panel.js';
import { Figures, Idle, type PanelProps } from './widgets.js';

/** These charts are drawn in one row, to leave space for the summary. */
const flat_charts: ReadonlySet<string> = new Set(['leaseTicker', 'watchHub', 'state']);

export function ActorPanel(props: PanelProps) {
  const { view, member, actor } = props;
  const unfolded = flat_charts.has(actor.name) ? allFolded : topOf(actor.value);
  return (
    <div className="actor-panel" data-panel={actor.name}>
      <p className="job">{infoOf(actor.name).job}</p>
      {topOf(actor.value) !== '' && (
        <ChartView
          actor={actor}
          at_ms={view.at_ms}
          unfolded={unfolded}
          title={`${member.name} / ${actor.name}`}
          isLarge
        />
      )}
      <SummaryPanel {...props} />
      <ActorTree {...props} />
    </div>
  );
}

function SummaryPanel(props: PanelProps) {
  const { member, actor } = props;
  const { log, apply, leaseTicker, watchHub } = summariesOf(member);
  if (actor.name === 'log' && log) return <LogPanel {...props} log={log} />;
  if (actor.name === 'apply' && apply) return <ApplyPanel {...props} apply={apply} />;
  if (actor.name === 'leaseTicker' && leaseTicker) return <LeasePanel {...props} ticker={leaseTicker} />;
  if (actor.name === 'watchHub' && watchHub) return <WatchPanel {...props} hub={watchHub} />;
  const summary = summaryOf(member, actor);
  if (summary !== undefined && 'facts' in summary) return <BriefPanel {...props} summary={summary as BriefSummary} />;
  return null;
}

function BriefPanel({ actor, summary }: PanelProps & { readonly summary: BriefSummary }) {
  // The actor's flag is already set, so a hint to set it would not help.
  const isSwitchedOn = infoOf(actor.name).trigger?.[1].startsWith('--') === true && summary.state !== 'off';
  const isIdle = summary.queued === 0 && summary.state !== 'overloaded';
  const figures = Object.entries(summary.facts).map(([label, value]) => ({
    label,
    value: typeof value === 'number' ? grouped(value) : value,
  }));
  return (
    <>
      <Figures figures={figures} />
      {isIdle && !isSwitchedOn && <Idle actor={actor}>Nothing is waiting.</Idle>}
    </>
  );
}

/** The actors that an actor has started, as a tree. */
function ActorTree(props: PanelProps) {
  const { view, member, actor } = props;
  const children = childrenOf(member, actor);
  if (children.length === 0) return null;
  return (
    <ul className="tree" aria-label={`Actors that ${actor.name} has started`}>
      {children.map((child) => (
        <li key={child.sessionId}>
          <a
            className={child.status === 'active' ? 'twig' : 'twig over'}
            href={linkToActor({ member: member.name, actor: child.name })}
          >
            <span className="twig-name">{child.name}</span>
            <span className="twig-state">{stateText(member, child)}</span>
            <span className="twig-rate">{receivedText(child, view.at_ms)}</span>
          </a>
          <ActorTree {...props} actor={child} />
        </li>
      ))}
    </ul>
  );
}

function receivedText({ boxes }: Actor, at_ms: number): string {
  const rate = boxes.values().reduce((sum, box) => sum + rateAt(box, at_ms), 0);
  return rate > 0.05 ? rateText(rate) : '';
}
