/** The read-only view of the inspector. */
import type { System } from '../messages/dispatch.js';
import { viewOf } from './with-view.js';

export interface InspectorView {
  /** The number of open inspections. */
  inspections(): number;
}

export const inspectionsNow = (system: System): number =>
  viewOf<InspectorView>(system, 'inspector')?.inspections() ?? 0;
