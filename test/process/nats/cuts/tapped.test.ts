/** The table of faults, while a subscriber to `>` keeps NATS from reporting "no responders". */
import { startSite } from './site.js';
import { testRows } from './table.js';

testRows(await startSite(true));
