/** `member list`: the members of the cluster. */
import type { Command } from 'commander';
import type { Member, MemberListResponse } from '../../../../client/types.js';
import { QuorateError } from '../../../../common/api/errors.js';
import { knownName } from '../../cluster/member-names.js';
import { defineCommand, type Run } from '../../command-context.js';
import { type Json, omitEmpty } from '../../go-format/json.js';
import { quoteText } from '../../go-format/quote.js';
import { type Output, tabular } from '../../output/printer.js';
import { field, headerFields, idText, withoutRevision } from '../../output/response-parts.js';
import type { Rows } from '../../output/table.js';
import { type MemberReply, settle } from '../endpoint/each-member.js';
import { localMemberList, statusOf } from '../endpoint/without-quorum.js';
import { consistencyFlag, isSerializable } from '../get.js';
import { membersShape } from './shapes.js';

interface MemberListFlags {
  readonly consistency: string;
}

const description = `The default output has a line per member: ID, status, name, peer URLs, client URLs, is learner.

Examples:
  quoratectl member list -w table`;

export const listCommand = (): Command =>
  defineCommand('list', 'Show the members and their URLs', list).summary(description).addOption(consistencyFlag());

const list: Run<MemberListFlags> = async (context, _words, { consistency }) => {
  if (!isSerializable(consistency)) {
    return context.print(listOutput, await (await context.client()).cluster.memberList({ linearizable: true }));
  }
  const response = await localMemberList(context);
  await context.print(listOutput, response);
  context.terminal.flush();
  const started = response.members.map(({ name }) => name).filter((name) => name !== '');
  const outcomes = await Promise.all(started.map((name) => settle(statusOf(context, name))));
  // Only `Unavailable` counts: a request that NATS denies says nothing about the member.
  const silent = started.filter((_, at) => isUnavailable(outcomes[at]));
  for (const name of silent) context.terminal.complain(`Warning: member ${name} does not answer\n`);
};

const isUnavailable = (outcome: MemberReply<unknown> | undefined): boolean =>
  outcome !== undefined &&
  'error' in outcome &&
  outcome.error instanceof QuorateError &&
  outcome.error.code === 'Unavailable';

const memberRows = ({ members }: MemberListResponse): Rows => ({
  titles: ['ID', 'STATUS', 'NAME', 'PEER ADDRS', 'CLIENT ADDRS', 'IS LEARNER'],
  rows: members.map((member) => [
    member.id.toString(16),
    member.name === '' ? 'unstarted' : 'started',
    member.name,
    member.peerUrls.join(','),
    member.clientUrls.join(','),
    String(member.isLearner),
  ]),
});

const listOutput: Output<MemberListResponse> = {
  ...tabular(memberRows),
  table: (response) => withProgress(memberRows(response), response.members),
  json: (response, hex) => (hex ? listShapeInHex(response) : membersShape(response)),
  fields: ({ header, members }, hex) => [
    ...headerFields(withoutRevision(header), hex),
    ...members.flatMap((member) => memberFields(member, hex)),
  ],
  protobuf: (response) => ['MemberListResponse', membersShape(response)],
};

const memberFields = (member: Member, hex: boolean): string[] => [
  field('ID', idText(member.id, hex)),
  field('Name', quoteText(member.name)),
  ...member.peerUrls.map((url) => field('PeerURL', quoteText(url))),
  ...member.clientUrls.map((url) => field('ClientURL', quoteText(url))),
  field('IsLearner', member.isLearner),
  '',
];

/** The JSON output with --hex. Unlike etcdctl's, it marks learners. */
const listShapeInHex = ({ header, members: list }: MemberListResponse): Json => ({
  header: {
    cluster_id: header.clusterId.toString(16),
    member_id: header.memberId.toString(16),
    raft_term: header.raftTerm,
  },
  ...omitEmpty({
    members: list.map((member) => ({
      ID: member.id.toString(16),
      name: member.name,
      peerURLs: member.peerUrls,
      clientURLs: member.clientUrls,
      ...omitEmpty({ isLearner: member.isLearner }),
    })),
  }),
});

/** Under load a learner always lags a little. As in etcd, this share of the log counts as caught up. */
const ARRIVED_SHARE = 0.9;

/**
 * The PROGRESS column, which `member list -w table` has only while a member is joining.
 * `table` has one row for each of `members`, in their order.
 */
function withProgress(table: Rows, members: readonly Member[]): Rows {
  if (!members.some(isJoining)) return table;
  return {
    titles: [...table.titles, 'PROGRESS'],
    rows: members.map((member, index) => [...(table.rows[index] ?? []), progressText(member)]),
  };
}

function isJoining({ state, progress }: Member): boolean {
  if (state !== 'learner') return state === 'joining' || state === 'unstarted';
  return progress?.phase !== 'log' || progress.matchIndex < ARRIVED_SHARE * progress.commitIndex;
}

const progressText = (member: Member): string =>
  [phaseText(member), member.replaces ? `replaces ${member.replaces.toString(16)}` : '']
    .filter((part) => part !== '')
    .join(', ');

function phaseText(member: Member): string {
  const { state, progress } = member;
  if (state === 'voter') return '';
  if (state === 'unstarted') return `waiting for ${knownName(member) || 'it'} to start`;
  if (!progress) return 'not known yet';
  const { phase, matchIndex, commitIndex } = progress;
  if (phase === 'silent') return 'not answering';
  if (phase === 'snapshot') return 'fetching a snapshot';
  // A learner may hold entries that are not committed yet.
  return `${Math.min(matchIndex, commitIndex)} of ${commitIndex} log entries`;
}
