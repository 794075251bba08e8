/** All that a reader can load: the guide's lessons, two new clusters, the tests' scenarios and counterexamples. */
import guide from '../../docs/raft-step-by-step.md?raw';
import type { ScriptName } from '../course/address.js';
import { checkedCounterexample } from '../course/counterexample.js';
import { lessonsOf, parseLessonScript } from '../course/lessons.js';
import { type Block, parse } from '../player/scenario.js';

const lessonFiles = import.meta.glob<string>('../course/scripts/*.txt', {
  query: '?raw',
  import: 'default',
  eager: true,
});
const scenarioFiles = import.meta.glob<string>(
  ['../../test/scenarios/*/*.txt', '../../test-artefacts/counterexamples/*.txt'],
  {
    query: '?raw',
    import: 'default',
    eager: true,
  },
);

const newCluster = (size: number): string =>
  `# This cluster is yours. Play lets it run. Select a member to send it a write, stop it or cut it off.
# Can you make the cluster lose a write for which the client got its OK? Or elect two leaders in one term?
nodes ${size} heartbeat=4 seed=168`;

export const lessons = lessonsOf(guide);

export const scenarios: ReadonlyMap<string, string> = new Map([
  ['new/three-members', newCluster(3)],
  ['new/five-members', newCluster(5)],
  ...Object.entries(scenarioFiles).map(
    ([path, text]) => [path.replace(/^.*\/(scenarios|test-artefacts)\/|\.txt$/g, ''), text] as const,
  ),
]);

export const firstLesson: ScriptName = { kind: 'lesson', name: 'election' };
export const freePlay: ScriptName = { kind: 'scenario', name: 'new/five-members' };

export const isFreePlay = ({ kind, name }: ScriptName): boolean => kind === 'scenario' && name.startsWith('new/');

export const lessonOf = ({ kind, name }: ScriptName) => lessons.find((each) => kind === 'lesson' && each.name === name);

export function blocksOf({ kind, name }: ScriptName): readonly Block[] {
  const text = kind === 'lesson' ? lessonFiles[`../course/scripts/${name}.txt`] : scenarios.get(name);
  if (text === undefined) throw new Error(`there is no ${kind} "${name}"`);
  if (kind === 'lesson') return parseLessonScript(text);
  return name.startsWith('counterexamples/') ? checkedCounterexample(parse(text)) : parse(text);
}
