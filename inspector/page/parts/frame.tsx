/** What the Cluster view and the Actors view share: the header above, and the timeline below. */
import type { PageStore } from '../store.js';
import { namesOf, type View } from '../view.js';
import { Header } from './header.js';
import { Timeline } from './timeline.js';

interface Props {
  readonly store: PageStore;
  readonly view: View;
  readonly current: 'cluster' | 'actors';
  readonly action?: React.ReactNode;
  readonly children: React.ReactNode;
}

export function Frame({ store, view, current, action, children }: Props) {
  return (
    <div
      className="cluster-view"
      data-health={view.health.state}
      data-feed={view.isLive ? view.freshness.state : 'past'}
    >
      <Header store={store} view={view} current={current} action={action} />
      <div className="middle">{children}</div>
      {view.bytes > 0 && <Timeline store={store} view={view} names={namesOf(view)} />}
    </div>
  );
}

/** Shown while no member has reported. The verdict explains why, and what to do. */
export function Nobody() {
  return (
    <section className="nobody quiet" aria-label="Nothing to show yet">
      <p>No member has reported yet.</p>
      <p>To view a saved session, click “Open a recording”.</p>
    </section>
  );
}
