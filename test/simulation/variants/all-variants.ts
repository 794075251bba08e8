/** Every broken variant, in the order of the design's list, and those that the list does not have after them. */
import '../engine/small-limits.js';
import { authVariants } from '../auth/auth-variants.js';
import { backupVariants } from './backup-variants.js';
import { clientVariants, type ClientVariant } from './client-variants.js';
import { clusterVariants, type ClusterVariant } from './cluster-variants.js';
import { designList } from './design-list.js';
import { hintVariants } from './hint-variants.js';
import { memberVariants } from './member-variants.js';
import { type ProgramVariant, programVariants } from './slips/program-variants.js';
import { serverVariants } from './server-variants.js';
import { sessionVariants } from './session-variants.js';
import { restoreVariants } from './restore-variants.js';
import { successionVariants } from './succession-variants.js';
import { raftVariants, type RaftVariant } from './variants.js';

export type Variant = RaftVariant | ClusterVariant | ClientVariant | ProgramVariant;

const positions = new Map<string, number>(designList.map((name, position) => [name, position]));
const positionOf = ({ name }: Variant): number => positions.get(name) ?? designList.length;

export const allVariants: readonly Variant[] = [
  ...raftVariants,
  ...clusterVariants,
  ...memberVariants,
  ...sessionVariants,
  ...serverVariants,
  ...clientVariants,
  ...backupVariants,
  ...successionVariants,
  ...restoreVariants,
  ...authVariants,
  ...hintVariants,
  ...programVariants,
].sort((a, b) => positionOf(a) - positionOf(b));

export const isListed = (variant: Variant): boolean => positions.has(variant.name);

/** The kinds of faults it runs under, in words. */
export function faultsOf(variant: Variant): string {
  if (variant.level === 'programs') return `swarm, on ${variant.uses.join(' and ')}`;
  if (variant.level === 'client' || variant.play !== undefined) return 'a script';
  if (variant.level === 'cluster' && variant.focus !== undefined) return `ambushes, in the focus on ${variant.focus}`;
  if (variant.level === 'cluster' && variant.users) return 'swarm, ambushes';
  return variant.kinds?.join(', ') ?? 'swarm';
}
