/** The part of the page's state that a link holds. It is in the fragment, so keys reach no proxy's log. */
import { useSyncExternalStore } from 'react';

interface KeysRoute {
  readonly prefix: string;
  /** Empty: none is selected. */
  readonly key: string;
}

interface ActorsRoute {
  /** Empty: whichever member leads. */
  readonly member: string;
  readonly actor: string;
}

const views = ['cluster', 'actors', 'keys', 'clients'] as const;

export interface Route extends KeysRoute, ActorsRoute {
  readonly view: (typeof views)[number];
}

const listeners = new Set<() => void>();
let route: Route = { view: 'cluster', prefix: '', key: '', member: '', actor: '' };

function linkWith(view: Route['view'], fields: Readonly<Record<string, string>>): string {
  const query = new URLSearchParams(Object.entries(fields).filter(([, text]) => text !== ''));
  return query.size === 0 ? `#${view}` : `#${view}?${query.toString().replaceAll('%2F', '/')}`;
}

export const linkTo = ({ prefix, key }: KeysRoute): string => linkWith('keys', { prefix, key });

export const linkToActor = ({ member, actor }: ActorsRoute): string => linkWith('actors', { member, actor });

/** The token is moved out of the address, so that a copied link does not pass it on. */
function readAddress(): void {
  const query = new URLSearchParams(location.hash.replace(/^[^?]*/, ''));
  const field = (name: string): string => query.get(name) ?? '';
  const view = views.find((name) => location.hash.split('?')[0] === `#${name}`) ?? 'cluster';
  route = {
    ...route,
    view,
    ...(view === 'keys' && { prefix: field('prefix'), key: field('key') }),
    ...(view === 'actors' && { member: field('member'), actor: field('actor') }),
  };
  if (/^\w+$/.test(field('token'))) {
    localStorage.setItem('token', field('token'));
    const links = { cluster: '#cluster', actors: linkToActor(route), keys: linkTo(route), clients: '#clients' };
    history.replaceState(null, '', links[view]);
  }
  for (const listener of listeners) listener();
}
readAddress();
addEventListener('hashchange', readAddress);

/** The token is sent as a header, so that it reaches no proxy's log. */
export const fetchWithToken: typeof fetch = (path, options) => {
  const headers = new Headers(options?.headers);
  headers.set('X-Quorate-Token', localStorage.getItem('token') ?? '');
  return fetch(path, { ...options, headers });
};

/** Only selecting another key adds an entry to the browser's history. */
export function navigate(change: Partial<KeysRoute>): void {
  const next = { ...route, ...change };
  history[next.key === route.key ? 'replaceState' : 'pushState'](null, '', linkTo(next));
  readAddress();
}

function subscribe(listener: () => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

export const useRoute = (): Route => useSyncExternalStore(subscribe, () => route);
