/** `member add` and `member replace`: announce a new member, and print the command that starts it. */
import type { Command } from 'commander';
import type { Client, Member, MemberAddResponse } from '../../../../client/types.js';
import { isPeerUrl, tidyPeerUrl } from '../../../../machines/members/peer-urls.js';
import { quoted } from '../../../../server/config/spellings.js';
import { quoteText } from '../../go-format/quote.js';
import { type Globals } from '../../globals.js';
import { namesIn, shownServers } from '../../../../server/config/client-settings.js';
import type { Output } from '../../output/printer.js';
import { defineCommand } from '../../command-context.js';
import type { Run } from '../../command-context.js';
import { badArguments, usageWithExample } from '../../command-error.js';
import { boolFlag, nameFlag } from '../../command-line/flags.js';
import { knownName } from '../../cluster/member-names.js';
import { checkFormat, findMembers, memberWord } from './arguments.js';
import { changeLine, membersShape } from './shapes.js';

interface AddFlags {
  readonly peerUrls: string;
  readonly learner: boolean;
}

export const addCommand = (): Command =>
  defineCommand('add', 'Register a new member before you start its node', add)
    .usage('<name>')
    .addOption(boolFlag('--learner', false, 'Keep it a non-voting learner until you run member promote'))
    .addOption(nameFlag('--peer-urls <urls>', '', 'Its peer URLs; required with built-in NATS servers'));

export const replaceCommand = (): Command =>
  defineCommand('replace', "Let a node with no data take over a member's name", replace, ['anyMember'])
    .usage('<name|id>')
    .addOption(nameFlag('--peer-urls <urls>', '', "Peer URLs of the new node (default: the old member's)"));

const add: Run<AddFlags> = async (context, words, { peerUrls, learner }) => {
  const [name = ''] = words;
  if (name === '' || words.length > 1) {
    const mistake = name === '' ? 'member name not provided' : 'too many arguments';
    throw usageWithExample(mistake, 'the name of the new member', 'member add n4');
  }
  checkFormat(context);
  const client = await context.client();
  const ownNats = await runsOwnNats(client);
  if (ownNats && namesIn(peerUrls).length === 0) {
    throw badArguments(
      `with built-in NATS servers, a member needs a peer URL: member add ${name} --peer-urls https://HOST:2380`,
    );
  }
  const response = await client.cluster.memberAdd({ name, peerUrls: namesIn(peerUrls), isLearner: learner });
  await context.print(outputOf(context.globals, ownNats), response);
};

/** Safe to repeat: for both the old member and its replacement, the cluster responds with the announced replacement. */
const replace: Run<Pick<AddFlags, 'peerUrls'>> = async (context, words, flags) => {
  const word = memberWord(words, 'member replace n2');
  checkFormat(context);
  const [{ id }] = await findMembers(context, word);
  const client = await context.client();
  const peerUrls = namesIn(flags.peerUrls);
  // The URLs are set after the replacement is announced, so an invalid URL must be rejected before that.
  const wrong = peerUrls.find((url) => !isPeerUrl(tidyPeerUrl(url)));
  if (wrong !== undefined) throw badArguments(`--peer-urls: ${quoteText(wrong)} is not a URL such as https://n2:2380`);
  const ownNats = await runsOwnNats(client);
  let response = await client.cluster.memberReplace(id);
  if (peerUrls.length > 0 && peerUrls.join() !== response.member.peerUrls.join()) {
    const { members } = await client.cluster.memberUpdate(response.member.id, peerUrls);
    response = { ...response, members, member: { ...response.member, peerUrls } };
  }
  await context.print(outputOf(context.globals, ownNats), response);
};

/** Also false if the NATS user may not request a status, because the change itself needs no such permission. */
const runsOwnNats = (client: Client): Promise<boolean> =>
  client.maintenance.status().then(
    ({ ownNats }) => ownNats === true,
    () => false,
  );

const outputOf = (globals: Globals, ownNats: boolean): Output<MemberAddResponse> => ({
  simple: (response) => [
    changeLine(response.member.id, changeOf(response.member), response),
    '',
    ownNats
      ? "Start it on an empty data directory, with the other members' peer key, and their peer certificate " +
        'flags if they have any:'
      : "Start it on an empty data directory, adding the other members' --peer-key-file and NATS credentials:",
    startCommand(response, globals, ownNats),
  ],
  json: membersShape,
  protobuf: (response) => ['MemberAddResponse', membersShape(response)],
});

function changeOf({ replaces, isLearner }: Member): string {
  if (replaces) return `will replace ${replaces.toString(16)} in`;
  return isLearner ? 'added as learner to' : 'added to';
}

/** A member that an etcd client added has no name yet, and is recognised by its peer URLs. */
function startCommand({ member, members }: MemberAddResponse, globals: Globals, ownNats: boolean): string {
  const name = knownName(member);
  const urls = name === '' || ownNats ? ['--initial-advertise-peer-urls', member.peerUrls.join(',')] : [];
  const way = ownNats ? peerFlags(member, members) : ['--servers', shownServers(globals.servers)];
  const words = ['quorate', 'serve', '--name', name || 'NAME', ...urls, '--cluster-name', globals.clusterName, ...way];
  return [...words, '--initial-cluster-state', 'existing'].map(quoted).join(' ');
}

function peerFlags({ name, peerUrls }: Member, members: readonly Member[]): readonly string[] {
  const others = members.filter((other) => other.name !== '' && other.name !== name && other.state !== 'unstarted');
  const listed = others.flatMap((other) => other.peerUrls.filter(isPeerUrl).map((url) => `${other.name}=${url}`));
  const port = /\d+$/.exec(peerUrls[0] ?? '')?.[0] ?? '2380';
  return [
    '--listen-peer-urls',
    `https://0.0.0.0:${port}`,
    '--initial-cluster',
    listed.join(','),
    '--peer-key-file',
    'peer.key',
  ];
}
