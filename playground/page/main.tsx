/** Starts the playground. */
import { createRoot } from 'react-dom/client';
import { applyTheme, themeNow } from '../../inspector/page/browser.js';
import { Playground } from './playground.js';
import '../../inspector/page/style.css';
import './playground.css';
import './picture/picture.css';
import './panels/panels.css';

// The manual's site sets its own theme on the page that it frames.
if (document.documentElement.dataset['theme'] === undefined) applyTheme(themeNow(), false);
const container = document.getElementById('page');
if (container !== null) createRoot(container).render(<Playground />);
