/** Switches between the views. Each view starts at its first visit, and keeps its state when hidden. */
import { Activity, useEffect, useRef } from 'react';
import { listen } from '../browser.js';
import { ClientsPage } from '../clients/clients-page.js';
import { KeysPage } from '../keys/keys-page.js';
import { useRoute } from '../route.js';
import type { PageStore } from '../store.js';
import { Page } from './page.js';

export function Views({ store }: { readonly store: PageStore }) {
  const { view } = useRoute();
  const visited = useRef(new Set<string>()).current.add(view);
  // An inspection slows the members down, so it runs only while its view is shown.
  useEffect(() => (view === 'cluster' ? listen(store) : undefined), [view, store]);
  const views = { cluster: <Page store={store} />, keys: <KeysPage />, clients: <ClientsPage /> };
  return Object.entries(views).map(([name, content]) => (
    <Activity key={name} mode={name === view ? 'visible' : 'hidden'}>
      {visited.has(name) && content}
    </Activity>
  ));
}
