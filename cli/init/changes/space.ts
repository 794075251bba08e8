/** Reads and changes how much the applications of an existing cluster may store. */
import { join } from 'node:path';
import { limits } from '../../../common/limits.js';
import { readSizeBytes, readWhole } from '../../../server/config/spellings.js';
import type { ExistingCluster } from '../existing.js';
import type { NodeFolder } from '../folder/node-folder.js';
import { YamlFile } from '../folder/yaml-file.js';
import { ALL_APPS, limitsFileName, limitsText, requireRoom, ruleFor, spaceNote } from '../limits.js';
import { type ChangeValues, directories } from '../options.js';
import { restartStep } from '../steps.js';
import { changedNodesSteps, type Outcome } from './outcome.js';

/** The value of --quota-backend-bytes that turns the quota off. */
const NO_QUOTA = -1;

/** A rule for the application overrides the rule for all. Infinity if the folder has no limit. */
function limitOf(cluster: ExistingCluster, app: string, limit: 'bytes' | 'keys'): number {
  const path = cluster.first.fileOf('limits-file');
  if (path === undefined || !cluster.draft.has(path)) return Infinity;
  const file = new YamlFile(cluster.draft, path);
  const text = file.getIn(['prefixes', `/${app}/`, limit]) ?? file.getIn(['prefixes', ALL_APPS, limit]) ?? '';
  return (limit === 'bytes' ? readSizeBytes(text) : readWhole(text)) ?? Infinity;
}

/** A sentence for the operator. */
export function spaceOf(cluster: ExistingCluster, app: string): string {
  const space_bytes = limitOf(cluster, app, 'bytes');
  if (Number.isFinite(space_bytes)) return spaceNote(app, space_bytes, limitOf(cluster, app, 'keys'));
  return `The folder sets no limit for ${app}, so it could fill the store. --app-space sets one for each application.`;
}

/** Throws if the applications' limits together do not fit in the cluster's quota. */
export function checkRoom(cluster: ExistingCluster): void {
  const quota = cluster.first.config.flags['quota-backend-bytes'] ?? '0';
  if (readWhole(quota) === NO_QUOTA) return;
  const quota_bytes = readSizeBytes(quota) || limits.quota_bytes; // 0 means the default.
  const spaces = cluster.apps.map((app) => limitOf(cluster, app, 'bytes'));
  requireRoom(spaces.filter(Number.isFinite), quota_bytes);
}

export function changeSpace(cluster: ExistingCluster, { 'app-space': space_bytes = 0 }: ChangeValues): Outcome {
  cluster.requireAllNodes();
  const withoutFile = cluster.nodes.filter(({ config }) => !('limits-file' in config.flags));
  for (const node of cluster.nodes) {
    if (withoutFile.includes(node)) addLimitsFile(cluster, node, space_bytes);
    changeLimitsFile(cluster, node, space_bytes);
  }
  checkRoom(cluster);
  const restart = restartStep(
    'These nodes have had no limits file, so restart them, one at a time:',
    withoutFile.map(({ name }) => name),
  );
  const installing = changedNodesSteps(
    cluster,
    "Install the limits file on each member's machine. It replaces the file there.",
  );
  const withOwnRule = cluster.apps.filter((app) => limitOf(cluster, app, 'bytes') !== space_bytes);
  const notes = [
    spaceNote('Each application', space_bytes, limitOf(cluster, '*', 'keys')),
    ...withOwnRule.map((app) => `${app} keeps the limit of its own rule.`),
  ];
  return { notes, steps: [...installing, ...(withoutFile.length > 0 ? [restart] : [])] };
}

function addLimitsFile({ draft }: ExistingCluster, node: NodeFolder, space_bytes: number): void {
  const name = limitsFileName(node.name);
  const path = join(node.path, name);
  if (!draft.has(path)) draft.write({ path, content: limitsText(space_bytes) });
  node.set('limits-file', join(directories.config, name));
}

/** The file is installed even if the rule is unchanged, so that the operator's other edits reach the machine. */
function changeLimitsFile(cluster: ExistingCluster, node: NodeFolder, space_bytes: number): void {
  const file = new YamlFile(cluster.draft, cluster.requireFile(node, 'limits-file'));
  const rule = ['prefixes', ALL_APPS];
  const earlier_bytes = readSizeBytes(file.getIn([...rule, 'bytes']) ?? '');
  const generatedKeys = earlier_bytes === undefined ? undefined : ruleFor(earlier_bytes).keys;
  const { bytes, keys } = ruleFor(space_bytes);
  file.setIn([...rule, 'bytes'], bytes);
  // A limit on keys that differs from the generated limit was set by the operator, and is kept.
  if (file.getIn([...rule, 'keys']) === generatedKeys) file.setIn([...rule, 'keys'], keys);
  node.noteFile(file.path);
}
