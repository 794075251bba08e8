/** Switches between the cluster and its keys. Each view starts at its first visit, and keeps its state when hidden. */
import { Activity, useEffect, useRef } from 'react';
import { listen } from '../browser.js';
import { KeysPage } from '../keys/keys-page.js';
import { useRoute } from '../route.js';
import type { PageStore } from '../store.js';
import { Page } from './page.js';

export function Views({ store }: { readonly store: PageStore }) {
  const { view } = useRoute();
  const visited = useRef(new Set<string>()).current.add(view);
  const isListening = useRef(false);
  // An inspection slows the members down, so browsing keys alone starts none.
  useEffect(() => {
    if (view !== 'cluster' || isListening.current) return;
    isListening.current = true;
    listen(store);
  }, [view, store]);
  return Object.entries({ cluster: <Page store={store} />, keys: <KeysPage /> }).map(([name, content]) => (
    <Activity key={name} mode={name === view ? 'visible' : 'hidden'}>
      {visited.has(name) && content}
    </Activity>
  ));
}
