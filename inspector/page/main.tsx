/** Starts the inspector's page: the store, the feed that fills it, and the components that draw it. */
import { StrictMode } from 'react';
import { createRoot } from 'react-dom/client';
import { themeNow, applyTheme } from './browser.js';
import { fetchWithToken } from './route.js';
import { createPageStore } from './store.js';
import { Views } from './views.js';
import './style.css';
import './actors/actors.css';
import './keys/keys.css';
import './clients/clients.css';

applyTheme(themeNow(), false);
const store = createPageStore(fetchWithToken);
const container = document.getElementById('page');
if (container !== null) {
  createRoot(container).render(
    <StrictMode>
      <Views store={store} />
    </StrictMode>,
  );
}
