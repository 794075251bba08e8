/** Checks the command line of a membership change, and finds the member that it names. */
import type { Member } from '../../../../client/types.js';
import { detailedError } from '../../../../common/api/errors.js';
import { quoteText } from '../../go-format/quote.js';
import { unsupportedFormat } from '../../output/printer.js';
import type { CommandContext } from '../../command-context.js';
import { badArguments, usageWithExample } from '../../command-error.js';
import { knownName, nameOrId } from '../../cluster/member-names.js';

/** Rejects an unsupported format early. etcdctl fails only after the change, which looks as if nothing had changed. */
export function checkFormat(context: CommandContext): void {
  const format = context.format();
  if (format !== 'fields' && format !== 'table') return;
  throw unsupportedFormat(format);
}

export function memberWord(words: readonly string[], example: string): string {
  const [word = ''] = words;
  if (word !== '' && words.length === 1) return word;
  throw usageWithExample('member ID is not provided', 'the name or the ID of one member', example);
}

/** An id wins over a name of hex digits. A name matches two members while one replaces the other. */
export async function findMembers(context: CommandContext, word: string): Promise<readonly [Member, ...Member[]]> {
  const { members } = await (await context.client()).cluster.memberList();
  const id = /^[\da-f]+$/i.test(word) ? BigInt(`0x${word}`) : undefined;
  const withId = members.find((member) => member.id === id);
  if (withId !== undefined) return [withId];
  const [first, ...others] = members.filter((member) => knownName(member) === word);
  if (first !== undefined) return [first, ...others];
  const known = members.map((member) => nameOrId(member, members)).join(', ');
  throw detailedError('MemberNotFound', `${quoteText(word)} is not the name or the ID of any of ${known}`);
}

export async function findMemberId(context: CommandContext, word: string): Promise<bigint> {
  const found = await findMembers(context, word);
  if (found.length === 1) return found[0].id;
  const choices = found.map(({ id, replaces }) => `${id.toString(16)} (${replaces ? 'new' : 'old'})`);
  throw badArguments(`${word} is being replaced, so two members have that name; use an ID: ${choices.join(' or ')}`);
}
