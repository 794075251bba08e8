/** The flags that decide how a node with an empty data directory enters a cluster. A node with data ignores them. */
import { limits } from '../../common/limits.js';
import { isPeerUrl, tidyPeerUrl } from '../../machines/members/peer-urls.js';
import { ConfigError, type Options, type Values } from '../config/config.js';
import { type Kind, listOf, memberName, oneOf, yesOrNo } from '../config/flag-types.js';
import { bare } from '../config/spellings.js';

const peerUrl: Kind<string> = {
  takes: 'a URL with a port and no path, such as http://n4:2380',
  secret: (text) => text.includes('@'),
  read: (text) => [tidyPeerUrl(bare(text))].find(isPeerUrl),
};

/** etcd's form. A name stands once for each of its URLs. */
const namedUrls: Kind<ReadonlyMap<string, readonly string[]>> = {
  takes:
    `up to ${limits.members_max} members such as n1=https://a:2380,n2=https://b:2380; ` +
    `a name is ${memberName.takes}`,
  secret: (text) => text.includes('@'),
  read: (text) => {
    const members = new Map<string, readonly string[]>();
    const all = new Set<string>();
    for (const item of bare(text)
      .split(',')
      .filter((each) => each.trim() !== '')) {
      const [, left = '', right = ''] = /^([^=]*)=(.*)$/s.exec(item) ?? [];
      const name = memberName.read(left);
      const url = peerUrl.read(right);
      if (name === undefined || url === undefined || all.has(url)) return undefined;
      all.add(url);
      members.set(name, [...(members.get(name) ?? []), url]);
    }
    return members.size > 0 && members.size <= limits.members_max ? members : undefined;
  },
};

export const memberOptions = {
  'initial-cluster': {
    help: 'the founding members with their peer URLs, in place of --initial-members; to join, running ones',
    kind: namedUrls,
  },
  'initial-members': {
    help: 'names of all founding members (default: only this node)',
    kind: listOf(memberName, limits.members_max),
  },
  join: {
    help: 'with an empty data directory, join the running cluster and become a voter',
    kind: yesOrNo,
    preset: false,
  },
  'initial-cluster-state': {
    help: 'existing: never found a cluster; wait for `member add` or `member replace`, unless --join is given',
    kind: oneOf('new', 'existing'),
    preset: 'new',
  },
  'initial-advertise-peer-urls': {
    help:
      'peer URLs that this node is listed with, or was announced with by `member add` ' +
      '(default: its own in --initial-cluster)',
    kind: listOf(peerUrl, limits.client_urls_max),
  },
} satisfies Options;

/**
 * The members with which this node may found a cluster; none if it may only join. With both `--join` and a list, the
 * listed nodes found the cluster and the others join it, so all can have the same flags.
 */
export function firstMembers(name: string, values: Values<typeof memberOptions>): readonly string[] {
  if (values['initial-cluster-state'] === 'existing') return [];
  const listed = values['initial-cluster'];
  if (listed !== undefined && values['initial-members'] !== undefined) {
    throw new ConfigError('--initial-cluster and --initial-members both name the first members: give one of the two');
  }
  const members = (listed && [...listed.keys()]) ?? values['initial-members'] ?? (values.join ? [] : [name]);
  if (members.includes(name)) return members;
  if (values.join) return [];
  throw new ConfigError(
    `--initial-${listed ? 'cluster' : 'members'}: ${JSON.stringify(members.join(','))} ` +
      `does not name this node: it takes all first members, ${name} among them`,
  );
}

export function ownPeerUrls(name: string, values: Values<typeof memberOptions>): readonly string[] {
  return values['initial-advertise-peer-urls'] ?? values['initial-cluster']?.get(name) ?? [];
}
