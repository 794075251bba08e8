/** The endpoints that are no request with one response: watches, inspections and drills. They have their own codecs. */
import { DRILLS } from '../inspection.js';
import type { Need } from './operation.js';

export const sessionDeclarations = [
  { name: 'watch.create', needs: 'read' },
  { name: 'inspect.start', needs: 'root' },
  ...DRILLS.map((drill) => ({ name: `drill.${drill}`, needs: 'root' }) as const),
] as const satisfies readonly { readonly name: string; readonly needs: Need }[];

export type SessionOperation = (typeof sessionDeclarations)[number]['name'];
