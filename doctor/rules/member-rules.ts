/** Rules about members that are unreachable, never started, lagging or restarting, or whose data differs. */
import { isCorrupt } from '../../common/operations/status.js';
import { counted } from '../../common/text/amounts.js';
import { durationText } from '../../common/text/durations.js';
import { causeRules, causesOf, refusedPeer } from './cause-rules.js';
import { absentVoters, type ClusterView, DANGER, down, namesOf, type Rule, warning } from './cluster-view.js';
import { DIAGNOSE_NODE } from './connection-rules.js';
import { peerPorts, replaceIfLost, waitingNode } from './node-rules.js';
import { noQuorum, seemsToRun, whyAbsent } from './quorum-rules.js';

const BEHIND_MS = 10_000;
const RESTARTS_MIN = 3;

function wayBack(view: ClusterView, name: string): readonly string[] {
  const causes = causesOf(view).filter(({ members }) => members.includes(name));
  if (causes.length > 0) return causes.map(({ kind }) => `Follow the steps under [${kind}].`);
  if (view.congested_routes?.some(({ member }) => member === name))
    return ['Follow the steps under [congested-route].'];
  const isBeingReplaced = namesOf(view.members).filter((each) => each === name).length > 1;
  if (isBeingReplaced) return [`Wait: this member is removed once the new ${name} has caught up.`];
  const isOutside = waitingNode(view).some(({ kind, members }) => kind === 'not-formed' && members.includes(name));
  if (isOutside) return ['Follow the steps under [not-formed].'];
  const cures = refusedPeer(view).flatMap(({ remedy }) => remedy.slice(0, 1));
  if (view.own.some(({ status }) => status.name === name)) {
    return [...cures, `Check that ${name} has the others' peer key, and that its NATS server reaches theirs.`];
  }
  const start = [`If ${name} is stopped, start it on its data directory.`, DIAGNOSE_NODE];
  const resume = `If ${name} is running, check that it is not paused or short of CPU, and read its log.`;
  return seemsToRun(view, name) ? [...cures, resume, ...start] : [...cures, ...start, resume, replaceIfLost(name)];
}

const silent: Rule = (view) => {
  const spare = view.voters.length - absentVoters(view).length - view.quorum;
  if (spare < 0 && !view.has_read) return [];
  const margin = spare <= 0 ? 'One more failure will stop writes.' : `The cluster can lose ${spare} more.`;
  return view.absent.flatMap(({ name, state, silent_ms = 0 }) => {
    const since =
      silent_ms >= view.election_timeout_ms ? `has been unreachable for ${durationText(silent_ms)}` : 'is unreachable';
    return warning('silent-member', `${name} ${since}.${state === 'voter' ? ` ${margin}` : ''}`, {
      members: [name],
      evidence: [whyAbsent(view, name), ...peerPorts(view.local, name)],
      remedy: wayBack(view, name),
    });
  });
};

const unstarted: Rule = ({ members }) =>
  members
    .filter(({ state }) => state === 'unstarted')
    .flatMap(({ id, name }) =>
      warning('unstarted-member', `${name || 'A member'} was added, but has never started.`, {
        members: [name],
        remedy: [
          'Start it with the command that `member add` printed.',
          `If you no longer want it, run \`quoratectl member remove ${id.toString(16)}\`.`,
        ],
      }),
    );

const behind: Rule = ({ members, absent }) =>
  members
    .filter((member) => (member.behind_ms ?? 0) >= BEHIND_MS && !absent.includes(member))
    .flatMap(({ name, behind_entries = 0, behind_ms = 0 }) =>
      warning('member-behind', `${name} is ${counted(behind_entries, 'entry', 'entries')} behind the leader.`, {
        members: [name],
        evidence: [`It has been lagging for ${durationText(behind_ms)}.`],
        remedy: [
          `Run doctor again. If the number falls, ${name} is catching up.`,
          'Otherwise its disk or its network is too slow for the load: check both.',
        ],
      }),
    );

const restarting: Rule = ({ members, reports }) =>
  members.flatMap(({ id, name }) => {
    const seen = reports.map(({ report }) => report.members.find((peer) => peer.id === id)?.restarts ?? 0);
    const restarts = Math.max(0, ...seen);
    if (restarts < RESTARTS_MIN) return [];
    const remedy = [
      `Check the exit code of ${name}, and its last log lines before each start.`,
      'If it logged no error, check the kernel log for the OOM killer.',
    ];
    const what = `${name} has restarted ${restarts} times in ten minutes.`;
    return warning('restarting-member', what, { members: [name], remedy });
  });

const corrupt: Rule = ({ own }) => {
  const members = own.filter(({ status }) => isCorrupt(status)).map(({ status }) => status.name);
  if (members.length === 0) return [];
  return down('states-differ', "The members' data differs, and no majority agrees.", {
    members,
    evidence: ['The CORRUPT alarm is active.'],
    remedy: [
      'Compare the members with `quoratectl endpoint hashkv`.',
      `${DANGER} Restore a backup (docs/disaster-recovery.md). Writes made after it are lost.`,
    ],
  });
};

export const memberRules: readonly Rule[] = [noQuorum, corrupt, causeRules, restarting, silent, unstarted, behind];
