/** The Cluster view: the members, the messages and the events on one screen, and the membership below it. */
import { useState, useSyncExternalStore } from 'react';
import type { PageStore } from './store.js';
import type { Message } from './model/messages.js';
import { useFirstPut } from './parts/first-put.js';
import { Frame, Nobody } from './parts/frame.js';
import { EventList } from './parts/event-list.js';
import { MemberCard } from './parts/member-card.js';
import { MembershipPanel } from './parts/membership.js';
import { OpenedMessage } from './parts/opened-message.js';
import { Replicas } from './parts/replicas.js';
import { SequencePanel } from './parts/sequence.js';
import { Lazy } from './parts/lazy.js';
import { namesOf } from './view.js';

export function ClusterPage({ store }: { readonly store: PageStore }) {
  const view = useSyncExternalStore(store.subscribe, store.view);
  const names = namesOf(view);
  const current = view.cards.map(({ name }) => name);
  const isEmpty = view.bytes === 0;
  const [opened, open] = useState<Message | null>(null);
  const put = useFirstPut({ store, view, names: current });
  return (
    <Frame store={store} view={view} current="cluster" action={put.button}>
      <main>
        {isEmpty ? (
          <>
            <Replicas view={view} />
            <Nobody />
          </>
        ) : (
          <>
            <div className="first-screen">
              {put.steps}
              <section className="cards" aria-label="Cluster">
                {view.cards.map((card) => (
                  <MemberCard key={card.name} store={store} view={view} card={card} />
                ))}
              </section>
              <Lazy className="histories">
                <SequencePanel store={store} view={view} names={names} opened={opened} open={open} />
                <EventList store={store} view={view} />
              </Lazy>
            </div>
            <MembershipPanel view={view} />
            <Replicas view={view} />
          </>
        )}
        <a className="hint licences" href="LICENSES.md" target="_blank">
          Third-party licences
        </a>
      </main>
      {opened !== null && <OpenedMessage key={opened.key} message={opened} close={() => open(null)} />}
    </Frame>
  );
}
