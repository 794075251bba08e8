/** Switches between the views. Each view starts at its first visit, and keeps its state when hidden. */
import { Activity, useEffect, useRef } from 'react';
import { ActorsPage } from './actors/actors-page.js';
import { listen } from './browser.js';
import { ClientsPage } from './clients/clients-page.js';
import { KeysPage } from './keys/keys-page.js';
import { useRoute } from './route.js';
import type { PageStore } from './store.js';
import { ClusterPage } from './cluster-page.js';

export function Views({ store }: { readonly store: PageStore }) {
  const { view } = useRoute();
  const visited = useRef(new Set<string>()).current.add(view);
  // An inspection slows the members down, so it runs only while a view needs it.
  const needsFeed = view === 'cluster' || view === 'actors';
  useEffect(() => (needsFeed ? listen(store) : undefined), [needsFeed, store]);
  const views = {
    cluster: <ClusterPage store={store} />,
    actors: <ActorsPage store={store} />,
    keys: <KeysPage />,
    clients: <ClientsPage />,
  };
  return Object.entries(views).map(([name, content]) => (
    <Activity key={name} mode={name === view ? 'visible' : 'hidden'}>
      {visited.has(name) && content}
    </Activity>
  ));
}
