/** `move-leader`: transfers leadership to another member. */
import type { Command } from 'commander';
import { parseHexUint64 } from '../go-format/numbers.js';
import type { Output } from '../output/printer.js';
import { defineCommand } from '../command-context.js';
import type { Run } from '../command-context.js';
import { badArguments, usageWithExample } from '../command-error.js';

export const moveLeaderCommand = (): Command =>
  defineCommand('move-leader', 'Make another member the leader', moveLeader, ['memberIds']).usage('<member-id>');

const moveLeader: Run<unknown> = async (context, words) => {
  const target = memberArgument(words);
  const client = await context.client();
  const { leader } = await client.maintenance.status();
  await client.maintenance.moveLeader(target);
  await context.print(output, { from: leader, to: target });
};

/** etcd's response is empty, without even a header. */
const output: Output<{ readonly from: bigint; readonly to: bigint }> = {
  simple: ({ from, to }) => [`Leadership transferred from ${from.toString(16)} to ${to.toString(16)}`],
  json: () => ({}),
  protobuf: () => ['MoveLeaderResponse', {}],
};

const takesId = 'a member ID from member list';

function memberArgument(words: readonly string[]): bigint {
  const [word] = words;
  if (word === undefined || words.length > 1) {
    throw usageWithExample('move-leader command needs 1 argument', takesId, 'move-leader 8211f1d0f64f3269');
  }
  try {
    return parseHexUint64(word);
  } catch (error) {
    throw badArguments(`${(error as Error).message}; it takes ${takesId}`);
  }
}
