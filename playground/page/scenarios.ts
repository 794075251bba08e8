/** The scripts that a reader can load, by name: two new clusters, and all scenarios of the tests. */
const files = import.meta.glob<string>('../../test/scenarios/*/*.txt', {
  query: '?raw',
  import: 'default',
  eager: true,
});

const newCluster = (size: number): string =>
  `# The members have no leader yet. Press Step or Play to watch an election. Then press Propose at the leader.
nodes ${size}`;

export const defaultScenario = 'new/three-members';

export const scenarios: ReadonlyMap<string, string> = new Map([
  [defaultScenario, newCluster(3)],
  ['new/five-members', newCluster(5)],
  ...Object.entries(files).map(([path, text]) => [path.replace(/^.*\/scenarios\/|\.txt$/g, ''), text] as const),
]);
