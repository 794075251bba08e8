/** Rules about the members: who is missing or behind, and whether there is a quorum. */
import { isCorrupt } from '../../common/operations/status.js';
import { hex16 } from '../../common/base/bytes.js';
import { counted, listed, plural } from '../../common/text/amounts.js';
import { durationText } from '../../common/text/durations.js';
import { type ClusterView, down, highest, namesOf, type Rule, warning } from './cluster-view.js';
import { peerPorts, refusedPeer, stoppedNode, waitingNode } from './node-rules.js';

const BEHIND_MS = 10_000;
const RESTARTS_MIN = 3;

const absentVoters = ({ absent }: ClusterView) => absent.filter(({ state }) => state === 'voter');

/** Only then is no member out of the caller's sight. */
export const hasOneServer = ({ nats, own }: ClusterView): boolean =>
  !nats.is_clustered && !own.some(({ status }) => status.own_nats);

/** Something shows that it still runs. */
const seemsToRun = (view: ClusterView, name: string): boolean =>
  !view.gone.includes(name) ||
  wrongKeys(view).includes(name) ||
  (view.local?.name === name && view.local.is_running) ||
  (view.local?.peers ?? []).some((peer) => peer.name === name && peer.port === 'open');

/**
 * [safety] Whether the missing voters were seen to be out of service. That NATS does not know them proves it only
 * where there is one server: beyond a broken route they may be a majority that serves.
 */
function isLossSeen(view: ClusterView): boolean {
  const isClosed = (name: string): boolean => {
    const urls = (view.local?.peers ?? []).filter((peer) => peer.name === name);
    return urls.length > 0 && urls.every(({ port }) => port === 'closed');
  };
  const lost = namesOf(absentVoters(view)).filter(
    (name) => !seemsToRun(view, name) && (hasOneServer(view) || isClosed(name)),
  );
  return lost.length > 0 && view.voters.length - lost.length < view.quorum;
}

const IF_IT_ENDS = 'its last log line and its exit code say why, and so does doctor with its --data-dir';
const LOOK_THERE =
  'those that run may be paused, or cut off from here and serve without this side: run doctor on their machines, ' +
  'and see to the network, the routes between the NATS servers, the peer key and the peer certificates';
const IF_MACHINES_ARE_LOST = 'if you find their machines or disks lost for good, read docs/disaster-recovery.md';

function whyAbsent(view: ClusterView, name: string): string {
  if (view.own.some(({ status }) => status.name === name))
    return 'answers this client, but the leader does not hear it';
  return view.gone.includes(name)
    ? 'is not connected to NATS as a member, as seen from here'
    : 'gives this client no status, and may be paused';
}

const noQuorum: Rule = (view) => {
  const { voters, quorum, own, has_read, denied } = view;
  if (has_read || (denied.length > 0 && view.leader !== undefined)) return [];
  const missing = namesOf(absentVoters(view));
  const present = own.map(
    ({ status }) =>
      `${status.name} runs as ${status.role} in term ${status.raft_term}` +
      `${status.errors.map((error) => `; ${error}`).join('')}`,
  );
  if (voters.length === 0 && view.leader === undefined) {
    const names = own.map(({ status }) => status.name);
    const remedy = [
      `start the members other than ${listed(names)} again, on their old data directories: nothing is lost`,
      LOOK_THERE,
      IF_MACHINES_ARE_LOST,
    ];
    const what = `no leader, and only ${listed(names)} ${plural(names.length, 'answers', 'answer')}`;
    return [
      down('no-quorum', what, {
        evidence: [...present, ...peerPorts(view.local), 'the member list takes a login, and that a quorum'],
        remedy,
      }),
    ];
  }
  if (voters.length - missing.length >= quorum || voters.length === 0) {
    const remedy = [
      'ask again, as an election may be under way; if it lasts, mend any other finding',
      'see that the NATS servers reach each other, and that the members have the same peer key',
    ];
    const what =
      view.leader === undefined ? 'no leader is elected' : `the leader ${view.leader.status.name} answers no read`;
    return [down('no-leader', what, { evidence: present, remedy })];
  }
  const needed = quorum - voters.length + missing.length;
  const survivor = highest(own, ({ status }) => status.raft_index)?.status.name ?? '';
  const force =
    `only if you have seen on their machines that those are gone for good: ` +
    `stop all members, and start ${survivor} with --force-new-cluster ` +
    `${hex16(own[0]?.cluster_id ?? 0n)}, which loses writes that it never received; or restore a backup ` +
    `(docs/disaster-recovery.md)`;
  const start = [
    `start ${needed < missing.length ? `at least ${needed} of ` : ''}${listed(missing)} again, on the old data ` +
      `directories: nothing is lost`,
    `if one ends again, ${IF_IT_ENDS}`,
  ];
  const refusals = refusedPeer(view).flatMap(({ remedy }) => remedy.slice(0, 1));
  const lastResort = isLossSeen(view) ? force : IF_MACHINES_ARE_LOST;
  const seemAlive = !isLossSeen(view) && (refusals.length > 0 || missing.some((name) => seemsToRun(view, name)));
  return [
    down('no-quorum', `no quorum: ${listed(missing)} ${plural(missing.length, 'is', 'are')} missing`, {
      members: missing,
      evidence: [
        `${quorum} of ${counted(voters.length, 'voter')} are needed`,
        ...present,
        ...missing.map((name) => `${name} ${whyAbsent(view, name)}`),
        ...peerPorts(view.local),
      ],
      remedy: seemAlive ? [...refusals, LOOK_THERE, ...start] : [...start, LOOK_THERE, lastResort],
    }),
  ];
};

const wrongKeys = ({ reports }: ClusterView): readonly string[] =>
  reports.flatMap(({ report }) => report.wrong_key_from);

const silent: Rule = (view) => {
  const spare = view.voters.length - absentVoters(view).length - view.quorum;
  if (spare < 0 && !view.has_read) return [];
  const margin = spare <= 0 ? 'one more loss stops writes' : `${spare} more may be lost before writes stop`;
  return view.absent.map(({ id, name, state, silent_ms = 0 }) => {
    const since =
      silent_ms >= view.election_timeout_ms ? `has been silent for ${durationText(silent_ms)}` : 'does not answer';
    const isRunning = view.answers.some((answer) => answer.id === id);
    const check = `see that ${name} has the others' peer key, and that its NATS server reaches theirs`;
    return warning('silent-member', `${name} ${since}${state === 'voter' ? `; ${margin}` : ''}`, {
      members: [name],
      evidence: [`it ${whyAbsent(view, name)}`, ...peerPorts(view.local, name)],
      remedy:
        isRunning || wrongKeys(view).includes(name)
          ? [check]
          : [
              ...(seemsToRun(view, name) ? [`if the process of ${name} is paused or starved, let it go on`] : []),
              `start ${name} on its data directory; if it runs, it is paused, or its log says why it is cut off`,
              `if ${name} ends at each start, ${IF_IT_ENDS}`,
              ...(seemsToRun(view, name) ? [] : [`only if its data are lost: quoratectl member replace ${name}`]),
            ],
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

/** Each side reports the other's frames. The odd one is the one that most members complain of. */
const peerKey: Rule = (view) => {
  const complaints = wrongKeys(view);
  const count = (name: string): number => complaints.filter((each) => each === name).length;
  const most = Math.max(0, ...complaints.map(count));
  const isHeard = (name: string): boolean =>
    view.leader !== undefined && view.members.some((member) => member.name === name && !view.absent.includes(member));
  return [...new Set(complaints)]
    .filter((name) => !isHeard(name) && (view.leader !== undefined || count(name) === most))
    .map((name) => {
      const others = namesOf(view.reports.filter(({ report }) => report.wrong_key_from.includes(name)));
      return warning('wrong-peer-key', `${name} has another peer key than ${listed(others)}`, {
        members: [name],
        evidence: [`${listed(others)} dropped frames in the name of ${name} for their signature`],
        remedy: [`give ${name} the --peer-key-file of ${others[0]}, and restart it`],
      });
    });
};

const corrupt: Rule = ({ own }) => {
  const members = own.filter(({ status }) => isCorrupt(status)).map(({ status }) => status.name);
  const remedy = ['compare them with quoratectl endpoint hashkv, and restore a backup (docs/disaster-recovery.md)'];
  return members.length === 0
    ? []
    : [
        down('states-differ', "the members' states differ, and no majority agrees", {
          members,
          evidence: ['alarm CORRUPT'],
          remedy,
        }),
      ];
};

export const memberRules: readonly Rule[] = [
  noQuorum,
  corrupt,
  stoppedNode,
  waitingNode,
  refusedPeer,
  peerKey,
  restarting,
  silent,
  unstarted,
  behind,
];
