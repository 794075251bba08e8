/** The page layout: the introductory put, the members, one member's actors, and the timeline. */
import { useState, useSyncExternalStore } from 'react';
import type { PageStore } from '../store.js';
import { hasLeft } from '../model/membership.js';
import type { Message } from '../model/messages.js';
import type { View } from '../view.js';
import { ActorsPanel } from './actors.js';
import { FirstPut } from './first-put.js';
import { Header } from './header.js';
import { EventList } from './event-list.js';
import { MemberCard } from './member-card.js';
import { MembershipPanel } from './membership.js';
import { OpenedMessage } from './opened-message.js';
import { Replicas } from './replicas.js';
import { SequencePanel } from './sequence.js';
import { Timeline } from './timeline.js';
import { Lazy } from './lazy.js';

export function Page({ store }: { readonly store: PageStore }) {
  const view = useSyncExternalStore(store.subscribe, store.view);
  const names = namesOf(view);
  const current = names.filter((name) => !hasLeft(view.membership, name));
  const isEmpty = view.bytes === 0;
  const [opened, open] = useState<Message | null>(null);
  const put = view.file === null && <FirstPut key="put" store={store} view={view} names={current} />;
  const cards = <Cards key="cards" store={store} view={view} names={current} />;
  return (
    <div
      className="cluster-view"
      data-health={view.health.state}
      data-feed={view.isLive ? view.freshness.state : 'past'}
    >
      <Header store={store} view={view} />
      <div className="middle">
        <main>
          {isEmpty ? (
            <>
              <Replicas view={view} />
              <Nobody />
            </>
          ) : (
            <>
              {/* The election's line takes the height that the put had above the charts. */}
              {view.election === undefined ? [put, cards] : [cards, put]}
              <MembershipPanel view={view} />
              <Replicas view={view} />
              <Lazy>
                <ActorsPanel store={store} view={view} names={names} />
              </Lazy>
              <Lazy>
                <div className="columns">
                  <SequencePanel store={store} view={view} names={names} opened={opened} open={open} />
                  <EventList store={store} view={view} />
                </div>
              </Lazy>
            </>
          )}
          <a className="hint licences" href="LICENSES.md" target="_blank">
            Third-party licences
          </a>
        </main>
        {opened !== null && <OpenedMessage key={opened.key} message={opened} close={() => open(null)} />}
      </div>
      {!isEmpty && <Timeline store={store} view={view} names={names} />}
    </div>
  );
}

interface CardsProps {
  readonly store: PageStore;
  readonly view: View;
  readonly names: readonly string[];
}

function Cards({ store, view, names }: CardsProps) {
  return (
    <section aria-label="Cluster">
      <div className="cards">
        {names.map((name) => (
          <MemberCard key={name} store={store} view={view} name={name} />
        ))}
      </div>
      <p className="hint">
        Each card shows a member’s Raft statechart, with its current state and latest transitions highlighted. Hover
        over an arrow to see its events and guards. The full chart is under “Actors”.
      </p>
    </section>
  );
}

/** All that have reported, and the other members of that time. The server's list also has past and later ones. */
function namesOf(view: View): readonly string[] {
  const listed =
    view.membership.length === 0
      ? view.heard
      : view.membership.filter(({ state }) => state !== 'unstarted' && state !== 'removed');
  return [...new Set([...listed.map(({ name }) => name), ...view.members.keys()])].sort((a, b) =>
    a.localeCompare(b, 'en', { numeric: true }),
  );
}

/** Why that is so, and what to do, is for the verdict to say. */
function Nobody() {
  return (
    <section className="nobody quiet" aria-label="Nothing to show yet">
      <p>No member has reported yet.</p>
      <p>To view a saved session, click “Open a recording”.</p>
    </section>
  );
}
