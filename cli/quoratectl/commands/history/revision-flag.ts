/** A flag that takes a revision or a time. */
import { InvalidArgumentError, type Option } from 'commander';
import { leadingZeroProblem, MomentError, momentText } from '../../../../common/text/moments.js';
import { parseTypedMoment } from '../../../../server/config/local-time.js';
import { realClock } from '../../../../server/system/clock.js';
import type { CommandContext } from '../../command-context.js';
import { countFlag, whatIsWrong } from '../../command-line/flags.js';

/** Any other text is a mistyped number, and gets etcdctl's error. */
const LIKE_A_TIME = /[:/@]|\d[-t]\d|\.\d+\.|ago|day|now|tomorrow|\d ?([smhdw]|[ap]m)\b/i;

export function revisionFlag(flag: string, help: string): Option {
  const count = countFlag(flag, help);
  return countFlag(flag, help, 'revision|time').argParser((text: string) => {
    const ambiguity = leadingZeroProblem(text);
    if (ambiguity !== undefined) throw new InvalidArgumentError(ambiguity);
    if (!LIKE_A_TIME.test(text) || whatIsWrong(count, text) === undefined) return count.parseArg?.(text, 0);
    try {
      return new Date(parseTypedMoment(text, realClock.wall_ms()));
    } catch (error) {
      throw error instanceof MomentError ? new InvalidArgumentError(error.message) : error;
    }
  });
}

/** For a time, it asks the cluster and names the moment and its revision on stderr. */
export async function revisionOf(context: CommandContext, at: number | Date): Promise<number> {
  if (typeof at === 'number') return at;
  const { revision } = await (await context.client()).kv.revisionAt(at);
  context.terminal.complain(`At ${momentText(at.getTime())} the store was at revision ${revision}\n`);
  return revision;
}

/** Where a stream of changes starts: at a revision, or with the first change after a time. */
export const startOf = async (context: CommandContext, at: number | Date): Promise<number> =>
  typeof at === 'number' ? at : (await revisionOf(context, at)) + 1;

/** The flags as they are typed, before `--rev` is resolved. */
export type WithTime<Flags> = Omit<Flags, 'rev'> & { readonly rev: number | Date };
