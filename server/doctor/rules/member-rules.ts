/** Rules about single members: who is silent, behind or restarting, and whose state differs. */
import { isCorrupt } from '../../../common/operations/status.js';
import { durationText } from '../../../common/text/durations.js';
import { causeRules, causesOf, refusedPeer } from './cause-rules.js';
import { absentVoters, type ClusterView, down, namesOf, type Rule, warning } from './cluster-view.js';
import { peerPorts, waitingNode } from './node-rules.js';
import { IF_IT_ENDS, noQuorum, seemsToRun, whyAbsent } from './quorum-rules.js';

const BEHIND_MS = 10_000;
const RESTARTS_MIN = 3;

function wayBack(view: ClusterView, name: string): readonly string[] {
  const causes = causesOf(view).filter(({ members }) => members.includes(name));
  if (causes.length > 0) return causes.map(({ kind }) => `follow the advice of the finding ${kind}`);
  const isBeingReplaced = namesOf(view.members).filter((each) => each === name).length > 1;
  if (isBeingReplaced) return [`it is being replaced: once the new ${name} has caught up, this member is removed`];
  const isOutside = waitingNode(view).some(({ kind, members }) => kind === 'not-formed' && members.includes(name));
  if (isOutside) return ['follow the advice of the finding not-formed'];
  const cures = refusedPeer(view).flatMap(({ remedy }) => remedy.slice(0, 1));
  if (view.own.some(({ status }) => status.name === name)) {
    return [...cures, `see that ${name} has the others' peer key, and that its NATS server reaches theirs`];
  }
  const start = [
    `start ${name} on its data directory; if it runs, it is paused, or its log says why it is cut off`,
    `if ${name} ends at each start, ${IF_IT_ENDS}`,
  ];
  if (seemsToRun(view, name))
    return [...cures, `if the process of ${name} is paused or starved, let it go on`, ...start];
  return [...cures, ...start, `only if its data are lost: quoratectl member replace ${name}`];
}

const silent: Rule = (view) => {
  const spare = view.voters.length - absentVoters(view).length - view.quorum;
  if (spare < 0 && !view.has_read) return [];
  const margin = spare <= 0 ? 'one more loss stops writes' : `${spare} more may be lost before writes stop`;
  return view.absent.map(({ name, state, silent_ms = 0 }) => {
    const since =
      silent_ms >= view.election_timeout_ms ? `has been silent for ${durationText(silent_ms)}` : 'does not answer';
    return warning('silent-member', `${name} ${since}${state === 'voter' ? `; ${margin}` : ''}`, {
      members: [name],
      evidence: [`it ${whyAbsent(view, name)}`, ...peerPorts(view.local, name)],
      remedy: wayBack(view, name),
    });
  });
};

const unstarted: Rule = ({ members }) =>
  members
    .filter(({ state }) => state === 'unstarted')
    .map(({ id, name }) =>
      warning('unstarted-member', `${name || 'a member'} was announced, and has not started`, {
        members: [name],
        remedy: [`start it with the command that member add printed, or: quoratectl member remove ${id.toString(16)}`],
      }),
    );

const behind: Rule = ({ members, absent }) =>
  members
    .filter((member) => (member.behind_ms ?? 0) >= BEHIND_MS && !absent.includes(member))
    .map(({ name, behind_entries = 0, behind_ms = 0 }) =>
      warning('member-behind', `${name} is ${behind_entries} entries behind the leader`, {
        members: [name],
        evidence: [`it has not been level for ${durationText(behind_ms)}`],
        remedy: [
          `run doctor again: if the number falls, ${name} is catching up; if not, its disk or its link is too ` +
            `slow for the load`,
        ],
      }),
    );

const restarting: Rule = ({ members, reports }) =>
  members.flatMap(({ id, name }) => {
    const seen = reports.map(({ report }) => report.members.find((peer) => peer.id === id)?.restarts ?? 0);
    const restarts = Math.max(0, ...seen);
    if (restarts < RESTARTS_MIN) return [];
    const remedy = [
      `read the last lines of ${name}'s log before each start, and its exit code; without a last line, look for ` +
        `the kernel's out-of-memory killer`,
    ];
    return [
      warning('restarting-member', `${name} has restarted ${restarts} times in ten minutes`, {
        members: [name],
        remedy,
      }),
    ];
  });

const corrupt: Rule = ({ own }) => {
  const members = own.filter(({ status }) => isCorrupt(status)).map(({ status }) => status.name);
  if (members.length === 0) return [];
  return [
    down('states-differ', "the members' states differ, and no majority agrees", {
      members,
      evidence: ['alarm CORRUPT'],
      remedy: ['compare them with quoratectl endpoint hashkv, and restore a backup (docs/disaster-recovery.md)'],
    }),
  ];
};

export const memberRules: readonly Rule[] = [noQuorum, corrupt, causeRules, restarting, silent, unstarted, behind];
