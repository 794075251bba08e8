/** Rules about the members: who is missing or behind, and whether there is a quorum. */
import { isCorrupt } from '../common/api/status.js';
import { hex16 } from '../common/base/bytes.js';
import { type ClusterView, down, highest, type Rule, warning } from './cluster-view.js';
import { counted, duration, listed, namesOf } from './words.js';

const BEHIND_MS = 10_000;
const RESTARTS_MIN = 3;

const absentVoters = ({ absent }: ClusterView) => absent.filter(({ state }) => state === 'voter');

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
      'if all run: see that they have the same peer key, and that the NATS servers reach each other',
      'only if most are gone for good: force a new cluster, or restore a backup (docs/disaster-recovery.md)',
    ];
    const what = `no leader, and only ${listed(names)} ${names.length === 1 ? 'answers' : 'answer'}`;
    return [
      down('no-quorum', what, { evidence: [...present, 'the member list takes a login, and that a quorum'], remedy }),
    ];
  }
  if (voters.length - missing.length >= quorum || voters.length === 0) {
    const remedy = [
      'mend the other findings first',
      'without any: run doctor again, as an election may be under way; then see that the NATS servers reach each other',
    ];
    const what =
      view.leader === undefined ? 'no leader is elected' : `the leader ${view.leader.status.name} answers no read`;
    return [down('no-leader', what, { evidence: present, remedy })];
  }
  const needed = quorum - voters.length + missing.length;
  const survivor = highest(own, ({ status }) => status.raft_index)?.status.name ?? '';
  return [
    down('no-quorum', `no quorum: ${listed(missing)} ${missing.length === 1 ? 'is' : 'are'} missing`, {
      members: missing,
      evidence: [`${quorum} of ${counted(voters.length, 'voter')} are needed`, ...present],
      remedy: [
        `start ${needed < missing.length ? `at least ${needed} of ` : ''}${listed(missing)} again, on the old data ` +
          `directories: nothing is lost`,
        `only if those are gone for good: stop all members, and start ${survivor} with --force-new-cluster ` +
          `${hex16(own[0]?.cluster_id ?? 0n)}, which loses writes that it never received; or restore a backup ` +
          `(docs/disaster-recovery.md)`,
      ],
    }),
  ];
};

const wrongKeys = ({ reports }: ClusterView): readonly string[] =>
  reports.flatMap(({ report }) => report.wrong_key_from);

const silent: Rule = (view) => {
  const spare = view.voters.length - absentVoters(view).length - view.quorum;
  if (spare < 0) return [];
  const margin = spare === 0 ? 'one more loss stops writes' : `${spare} more may be lost before writes stop`;
  return view.absent.map(({ id, name, state, silent_ms = 0 }) => {
    const since =
      silent_ms >= view.election_timeout_ms ? `has been silent for ${duration(silent_ms)}` : 'does not answer';
    const isRunning = view.answers.some((answer) => answer.id === id);
    const unanswered = view.gone.includes(name)
      ? 'it is not connected to NATS as a member'
      : 'it gives this client no status, and may be paused';
    const check = `see that ${name} has the others' peer key, and that its NATS server reaches theirs`;
    return warning('silent-member', `${name} ${since}${state === 'voter' ? `; ${margin}` : ''}`, {
      members: [name],
      evidence: [isRunning ? 'it answers this client, but the leader does not hear it' : unanswered],
      remedy:
        isRunning || wrongKeys(view).includes(name)
          ? [check]
          : [
              `start ${name} on its data directory; if it runs, its log says why it is cut off`,
              `if its data are lost: quoratectl member replace ${name}`,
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
        evidence: [`it has not been level for ${duration(behind_ms)}`],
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

export const memberRules: readonly Rule[] = [noQuorum, corrupt, peerKey, restarting, silent, unstarted, behind];
