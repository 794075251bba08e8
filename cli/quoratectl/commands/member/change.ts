/** `member remove`, `member promote` and `member update`: change one existing member. */
import type { Command } from 'commander';
import type { Cluster, MemberListResponse } from '../../../../client/types.js';
import { namesIn } from '../../../../server/config/client-settings.js';
import type { Output } from '../../output/printer.js';
import { defineCommand } from '../../command-context.js';
import type { CommandContext, Run } from '../../command-context.js';
import { usageWithExample } from '../../command-error.js';
import { nameFlag } from '../../command-line/flags.js';
import { checkFormat, findMemberId, memberWord } from './arguments.js';
import { changeLine, membersShape } from './shapes.js';

export const removeCommand = (): Command =>
  defineCommand('remove', 'Take a member out of the cluster for good', remove, ['anyMember']).usage('<name|id>');

export const promoteCommand = (): Command =>
  defineCommand('promote', 'Make a learner a voter', promote, ['learners']).usage('<name|id>');

export const updateCommand = (): Command =>
  defineCommand('update', 'Change the peer URLs of a member', update, ['anyMember'])
    .usage('<name|id>')
    .addOption(nameFlag('--peer-urls <urls>', '', 'New peer URLs, comma-separated'));

const remove: Run<unknown> = (context, words) =>
  change(context, memberWord(words, 'member remove n3'), 'Remove', (cluster, id) => cluster.memberRemove(id));

const promote: Run<unknown> = (context, words) =>
  change(context, memberWord(words, 'member promote n4'), 'Promote', (cluster, id) => cluster.memberPromote(id));

const update: Run<{ readonly peerUrls: string }> = (context, words, { peerUrls }) => {
  const example = 'member update n2 --peer-urls http://n2:2380';
  const word = memberWord(words, example);
  const urls = namesIn(peerUrls);
  if (urls.length === 0) throw usageWithExample('member peer urls not provided', '--peer-urls', example);
  return change(context, word, 'Update', (cluster, id) => cluster.memberUpdate(id, urls));
};

const done = { Remove: 'removed from', Promote: 'promoted in', Update: 'updated in' } as const;

async function change(
  context: CommandContext,
  word: string,
  kind: keyof typeof done,
  request: (cluster: Cluster, id: bigint) => Promise<MemberListResponse>,
): Promise<void> {
  checkFormat(context);
  const id = await findMemberId(context, word);
  const output: Output<MemberListResponse> = {
    simple: (response) => [changeLine(id, done[kind], response)],
    json: membersShape,
    protobuf: (response) => [`Member${kind}Response`, membersShape(response)],
  };
  await context.print(output, await request((await context.client()).cluster, id));
}
