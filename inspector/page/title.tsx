/** What the headers of all views share: the title, the links between the views, the names, and the theme. */
import { useEffect, useState } from 'react';
import type { Caller } from '../feed.js';
import { applyTheme, onSystemTheme, themeNow } from './browser.js';
import { linkTo, linkToActor, type Route, useRoute } from './route.js';

export function Title({ current }: { readonly current: Route['view'] }) {
  const route = useRoute();
  return (
    <>
      <h1>
        Quorate <span className="if-wide">inspector</span>
      </h1>
      <nav aria-label="Views">
        <a href="#cluster" aria-current={current === 'cluster' && 'page'}>
          Cluster
        </a>
        <a href={linkToActor(route)} aria-current={current === 'actors' && 'page'}>
          Actors
        </a>
        <a href={linkTo(route)} aria-current={current === 'keys' && 'page'}>
          Keys
        </a>
        <a href="#clients" aria-current={current === 'clients' && 'page'}>
          Clients
        </a>
      </nav>
    </>
  );
}

/** Shows the cluster's name, and the users that the inspector logs in as. A recording has no caller. */
export function Names({ cluster, caller }: { readonly cluster: string; readonly caller: Caller | undefined }) {
  const users = [caller?.user && `user “${caller.user}”`, caller?.natsUser && `NATS user “${caller.natsUser}”`];
  const login = caller === undefined ? '' : ` · ${users.filter(Boolean).join(' · ') || 'no login'}`;
  const text = `cluster “${cluster}”${login}`;
  return (
    <span className="cluster" title={text}>
      {text}
    </span>
  );
}

export function ThemeButton() {
  const [theme, setTheme] = useState(themeNow);
  // Runs whenever its view is shown again: another view may have changed the theme.
  useEffect(() => {
    const follow = () => {
      applyTheme(themeNow(), false);
      setTheme(themeNow());
    };
    follow();
    return onSystemTheme(follow);
  }, []);
  const other = theme === 'dark' ? 'light' : 'dark';
  return (
    <button
      type="button"
      aria-label={`Switch to the ${other} theme`}
      onClick={() => {
        applyTheme(other, true);
        setTheme(other);
      }}
    >
      {other === 'dark' ? '☾ dark' : '☀ light'}
    </button>
  );
}
