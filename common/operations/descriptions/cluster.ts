/** The descriptions of the membership operations. */
import type { ResultBody } from '../registry.js';
import type { Descriptions, Phrase } from './description.js';

const memberPhrases: Record<keyof ResultBody<'cluster.add'>['member'], Phrase> = {
  id: "the member's id",
  name: 'its name, which is empty until it has started',
  peer_urls: 'the URLs that it was added with, or else the NATS subject on which its peers reach it',
  client_urls: 'the addresses of its etcd API',
  is_learner: 'it does not vote; an unstarted member is a learner only if it was added as one',
  state: '`voter`, `learner`, `joining` (a learner that becomes a voter by itself) or `unstarted`',
  announced_name: 'the name that an unstarted member was added with',
  replaces: 'the id of the member whose place it is about to take, or "0"',
  progress: [
    'how far a learner has caught up: `phase`, `match_index` and `commit_index`, or null',
    {
      phase: '`silent`, or whether it receives a `snapshot` or the `log`',
      match_index: 'the last log index that it has',
      commit_index: "the leader's commit index",
    },
  ],
};

const members = ['all members', memberPhrases] as const;
const target = { id: "the member's id", name: 'its name, in place of `id`' };
const example = { name: 'n4' };

export const clusterDescriptions: Descriptions<'cluster'> = {
  'cluster.list': {
    summary: 'Lists the members of the cluster.',
    example: {},
    request: { linearizable: 'confirm with a quorum that the list is current' },
    response: { members },
  },
  'cluster.add': {
    summary: 'Adds a member, which you start afterwards.',
    example: { ...example, is_learner: true },
    request: {
      name: "the new member's name",
      peer_urls: 'its peer URLs; give these, `name` or both',
      is_learner: 'keep it from voting until `cluster.promote`',
    },
    response: { member: ['the new member', memberPhrases], members },
  },
  'cluster.promote': {
    summary: 'Makes a voter of a learner that has caught up.',
    example,
    request: target,
    response: { members },
  },
  'cluster.update': {
    summary: "Changes a member's peer URLs.",
    example: { ...example, peer_urls: ['http://127.0.0.1:2380'] },
    request: { ...target, peer_urls: 'the new peer URLs' },
    response: { members },
  },
  'cluster.replace': {
    summary: "Adds a successor, which takes a member's place once it has started and caught up.",
    example,
    request: target,
    response: { member: ['the successor', memberPhrases], members },
  },
  'cluster.remove': { summary: 'Removes a member, for good.', example, request: target, response: { members } },
};
