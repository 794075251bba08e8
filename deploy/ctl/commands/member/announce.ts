/** `member add` and `member replace`: announce a new member, and print the command that starts it. */
import type { Command } from 'commander';
import type { Member, MemberAddResponse } from '../../../../client/types.js';
import { type Globals, namesIn, shownServers } from '../../globals.js';
import type { Output } from '../../output/printer.js';
import { defineCommand } from '../../support/command-context.js';
import type { Run } from '../../support/command-context.js';
import { wrongWords } from '../../support/command-error.js';
import { boolFlag, nameFlag } from '../../support/flags.js';
import { knownName } from '../../support/member-names.js';
import { checkFormat, findMembers, memberWord } from './arguments.js';
import { changeLine, membersShape } from './shapes.js';

interface AddFlags {
  readonly peerUrls: string;
  readonly learner: boolean;
}

export const addCommand = (): Command =>
  defineCommand('add', 'Adds a member into the cluster', add)
    .usage('<memberName> [options]')
    .addOption(boolFlag('--learner', false, 'the new member stays a learner until member promote'))
    .addOption(nameFlag('--peer-urls', '', 'comma separated peer URLs to list it with; optional, and never dialled'));

export const replaceCommand = (): Command =>
  defineCommand('replace', "Lets a node with an empty directory take a member's name and place", replace, [
    'anyMember',
  ]).usage('<name or ID>');

const add: Run<AddFlags> = async (context, words, { peerUrls, learner }) => {
  const [name = ''] = words;
  if (name === '' || words.length > 1) {
    const mistake = name === '' ? 'member name not provided' : 'too many arguments';
    throw wrongWords(mistake, 'the name of the new member', 'member add n4');
  }
  checkFormat(context);
  const client = await context.client();
  const response = await client.cluster.memberAdd({ name, peerUrls: namesIn(peerUrls), isLearner: learner });
  await context.print(outputOf(context.globals), response);
};

/** Repeating the command is harmless: for either of two namesakes the cluster answers with the announced one. */
const replace: Run<unknown> = async (context, words) => {
  const word = memberWord(words, 'member replace n2');
  checkFormat(context);
  const [{ id }] = await findMembers(context, word);
  await context.print(outputOf(context.globals), await (await context.client()).cluster.memberReplace(id));
};

const outputOf = (globals: Globals): Output<MemberAddResponse> => ({
  simple: (response) => [
    changeLine(response.member.id, changeOf(response.member), response),
    '',
    "Start it on an empty data directory, adding the other members' --peer-key-file and NATS credentials:",
    startCommand(response.member, globals),
  ],
  json: membersShape,
  protobuf: (response) => ['MemberAddResponse', membersShape(response)],
});

function changeOf({ replaces, isLearner }: Member): string {
  if (replaces) return `will replace ${replaces.toString(16)} in`;
  return isLearner ? 'added as learner to' : 'added to';
}

/** A member that an etcd client added has no name yet, and is recognised by its peer URLs. */
function startCommand(member: Member, { clusterName, servers }: Globals): string {
  const name = knownName(member);
  const identity = name === '' ? ['NAME', '--initial-advertise-peer-urls', member.peerUrls.join(',')] : [name];
  const cluster = ['--cluster-name', clusterName, '--servers', shownServers(servers)];
  const words = ['quorate', 'serve', '--name', ...identity, ...cluster, '--initial-cluster-state', 'existing'];
  return words.map(shellWord).join(' ');
}

const shellWord = (word: string): string => (/^[\w.,:/@-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);
