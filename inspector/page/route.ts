/** The part of the page's state that a link holds. It is in the fragment, so keys reach no proxy's log. */
import { useSyncExternalStore } from 'react';

export interface Route {
  readonly view: 'cluster' | 'keys' | 'clients';
  readonly prefix: string;
  /** Empty: none is selected. */
  readonly key: string;
}

const listeners = new Set<() => void>();
let route: Route = { view: 'cluster', prefix: '', key: '' };

export function linkTo({ prefix, key }: Omit<Route, 'view'>): string {
  const query = new URLSearchParams(Object.entries({ prefix, key }).filter(([, text]) => text !== ''));
  return query.size === 0 ? '#keys' : `#keys?${query.toString().replaceAll('%2F', '/')}`;
}

/** The token is moved out of the address, so that a copied link does not pass it on. */
function readAddress(): void {
  const query = new URLSearchParams(location.hash.replace(/^[^?]*/, ''));
  const [view] = location.hash.split('?');
  route =
    view === '#keys'
      ? { view: 'keys', prefix: query.get('prefix') ?? '', key: query.get('key') ?? '' }
      : { ...route, view: view === '#clients' ? 'clients' : 'cluster' };
  const token = query.get('token');
  if (token !== null && /^\w+$/.test(token)) {
    localStorage.setItem('token', token);
    history.replaceState(null, '', route.view === 'keys' ? linkTo(route) : `#${route.view}`);
  }
  for (const listener of listeners) listener();
}
readAddress();
addEventListener('hashchange', readAddress);

export const savedToken = (): string => localStorage.getItem('token') ?? '';

/** Only another key is a step for the browser's back button. */
export function navigate(change: Partial<Omit<Route, 'view'>>): void {
  const next = { ...route, ...change };
  history[next.key === route.key ? 'replaceState' : 'pushState'](null, '', linkTo(next));
  readAddress();
}

function subscribe(listener: () => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

export const useRoute = (): Route => useSyncExternalStore(subscribe, () => route);
