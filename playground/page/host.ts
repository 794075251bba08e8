/** The address bar. In the manual's site the playground is a frame, and uses the address of the page around it. */

const host = frameElement?.classList.contains('playground') === true ? parent : window;
const { pathname } = host.location;

/** The frame plays on while the site loads another page, whose address is already shown. */
const isOwnAddress = (): boolean => host.location.pathname === pathname;

export const currentQuery = (): string => host.location.search;

/** The address at which this page opens with another query. */
export const addressWith = (query: string): string => `${host.location.origin}${host.location.pathname}${query}`;

/** A new entry in the history, so that the browser's Back button returns to the place that the reader leaves. */
export function pushQuery(query: string): void {
  host.history.pushState(host.history.state, '', addressWith(query));
}

export function replaceQuery(query: string): void {
  if (!isOwnAddress()) return;
  try {
    host.history.replaceState(host.history.state, '', addressWith(query));
  } catch {
    // Safari refuses more than 100 changes in a few seconds. A later step brings the address up to date.
  }
}

/** Listens to the browser's Back and Forward buttons, until the returned function is called. */
export function onHistoryMove(listener: () => void): () => void {
  const moved = () => {
    if (isOwnAddress()) listener();
  };
  const stop = () => host.removeEventListener('popstate', moved);
  host.addEventListener('popstate', moved);
  // The page around a frame outlives it.
  if (host !== window) addEventListener('pagehide', stop);
  return stop;
}
