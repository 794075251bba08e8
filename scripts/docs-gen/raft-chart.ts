/** The Raft chart for docs/architecture.md: the roles, then the inside of each role, then a table of transitions. */
import { raftChart } from '../../machines/raft/raft.machine.js';
import { type Arrow, arrowsIn, type Chart, compoundsIn, drawLevels } from './mermaid.js';

/**
 * Each cause of a transition in words, with the guards that mean it, or the events where there is no guard. The usual
 * causes come first.
 */
const causes: Readonly<Record<string, readonly string[]>> = {
  'election timeout': ['shouldCampaign'],
  'wins pre-vote': ['preVoteWon'],
  'wins election': ['electionWon'],
  'hears a leader': ['appendEntries', 'heartbeat', 'installSnapshot'],
  'leader is gone': ['isLeaderGone'],
  'higher term': ['newerTerm'],
  'a quorum refuses': ['electionLost'],
  'no quorum answers': ['quorumLost'],
  'its disk or connection stalls': ['isStalled'],
  'first entry committed': ['noOpCommitted'],
  'best log while nobody has a leader': ['isBestPreCandidate'],
  'timeout while it may not campaign': ['electionTimeoutElapsed'],
  'votes for a rival': ['mayVote'],
  handover: ['canTransfer', 'isTransferee'],
  timeout: ['transferTimedOut'],
  'snapshot offered': ['snapshotIsNewer'],
  'store lost': ['needsSnapshot'],
  ends: ['snapshot.installed', 'snapshot.failed'],
  'ends, leader known': ['leaderKnown'],
  'store lost, but nobody else can lead': ['mustCampaignWithoutState'],
  'store lost, and an intact voter has caught up': ['intactVoterCaughtUp'],
  'store lost, and a voter needs a snapshot': ['voterNeedsTrimmedEntries'],
  'has no vote': ['isLearner'],
  promoted: ['isVoter', 'isVoterWithLeader'],
  removal: ['ownRemovalCommitted'],
};

export function drawRaft(root: Chart = raftChart.root): string {
  const diagrams = drawLevels(root, (role) => `### Inside the ${role.key}`, usualCause);
  const table = ['| arrow | causes |', '|---|---|', ...[root, ...compoundsIn(root)].flatMap(rowsOf)];
  return [...diagrams, '### All transitions', table.join('\n')].join('\n\n');
}

/** On two lines, because wide labels would cover each other. */
function usualCause(arrow: Arrow): string {
  const words = causesOf(arrow)[0]?.words ?? '';
  return words.replace(/ (?=\S+$)/, '<br>');
}

function rowsOf(parent: Chart): readonly string[] {
  const rank = (arrow: Arrow): number => Object.keys(causes).indexOf(causesOf(arrow)[0]?.words ?? '');
  const usualFirst = arrowsIn(parent).toSorted((a, b) => rank(a) - rank(b));
  return usualFirst.map((arrow) => {
    const texts = causesOf(arrow).map(({ words, names }) => `${words}: \`${names.join('`, `')}\``);
    return `| ${[...parent.path, arrow.from].join(': ')} → ${arrow.to} | ${texts.join('<br>')} |`;
  });
}

function causesOf({ transitions }: Arrow): readonly { readonly words: string; readonly names: readonly string[] }[] {
  const taken = transitions.map(({ guard, event }) => guard || event);
  const unknown = taken.find((name) => !Object.values(causes).flat().includes(name));
  if (unknown !== undefined) throw new Error(`the Raft chart has a transition by ${unknown}: add it to raft-chart.ts`);
  return Object.entries(causes)
    .map(([words, names]) => ({ words, names: names.filter((name) => taken.includes(name)) }))
    .filter(({ names }) => names.length > 0);
}
