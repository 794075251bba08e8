/** The Raft chart for the manual: diagrams of the roles and of the inside of each, and a table of all transitions. */
import { raftCauses } from '../../machines/chart-labels.js';
import { raftChart } from '../../machines/raft/raft.machine.js';
import { type Arrow, arrowsIn, type Chart, compoundsIn, drawLevels } from './mermaid.js';

const levelsOf = (root: Chart): string[] => drawLevels(root, (role) => `### Inside the ${role.key}`, usualCause);

/** The first level is a diagram and the meanings of its states. */
const ROLE_PARTS = 2;

export const drawRoles = (root: Chart = raftChart.root): string => levelsOf(root).slice(0, ROLE_PARTS).join('\n\n');

export const drawInsideRoles = (root: Chart = raftChart.root): string => levelsOf(root).slice(ROLE_PARTS).join('\n\n');

export const raftTransitions = (root: Chart = raftChart.root): string =>
  ['| arrow | causes |', '|---|---|', ...[root, ...compoundsIn(root)].flatMap(rowsOf)].join('\n');

/** On two lines, because wide labels would cover each other. */
function usualCause(arrow: Arrow): string {
  const words = causesOf(arrow)[0]?.words ?? '';
  return words.replace(/ (?=\S+$)/, '<br>');
}

function rowsOf(parent: Chart): readonly string[] {
  const rank = (arrow: Arrow): number => Object.keys(raftCauses).indexOf(causesOf(arrow)[0]?.words ?? '');
  const usualFirst = arrowsIn(parent).toSorted((a, b) => rank(a) - rank(b));
  return usualFirst.map((arrow) => {
    const texts = causesOf(arrow).map(({ words, names }) => `${words}: \`${names.join('`, `')}\``);
    return `| ${[...parent.path, arrow.from].join(': ')} → ${arrow.to} | ${texts.join('<br>')} |`;
  });
}

function causesOf({ transitions }: Arrow): readonly { readonly words: string; readonly names: readonly string[] }[] {
  const taken = transitions.map(({ guard, event }) => guard || event);
  const unknown = taken.find((name) => !Object.values(raftCauses).flat().includes(name));
  if (unknown !== undefined) throw new Error(`the Raft chart has a transition by ${unknown}: add it to raftCauses`);
  return Object.entries(raftCauses)
    .map(([words, names]) => ({ words, names: names.filter((name) => taken.includes(name)) }))
    .filter(({ names }) => names.length > 0);
}
