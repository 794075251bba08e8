/** Shared by both checks: choosing a load, refusing a prefix that has keys, cleaning up and reporting errors. */
import type { Client } from '../../../../client/types.js';
import { fromText } from '../../../../common/base/bytes.js';
import { quoted } from '../../../../server/config/spellings.js';
import { quoteText } from '../../go-format/quote.js';
import { CommandFailure, exitCodes, SilentFailure } from '../../command-error.js';
import type { LoadReport } from './load-generator.js';
import { takes } from '../../../../common/base/suggestions.js';
import type { Terminal } from '../../terminal/terminal.js';

export interface CheckFlags {
  readonly load: string;
  readonly prefix: string;
  readonly autoCompact: boolean;
}

export const loadNames = ['s', 'm', 'l', 'xl'];
const aliases = { s: 's', small: 's', m: 'm', medium: 'm', l: 'l', large: 'l', xl: 'xl', xLarge: 'xl' } as const;
export type LoadName = (typeof aliases)[keyof typeof aliases];

export function loadOf<T>(loads: Readonly<Record<LoadName, T>>, word: string): T {
  const name = Object.hasOwn(aliases, word) ? aliases[word as keyof typeof aliases] : undefined;
  if (name === undefined) {
    throw new CommandFailure(exitCodes.badFeature, `unknown load option ${word}${takes(word, loadNames)}`);
  }
  return loads[name];
}

/** Existing keys would be deleted by the clean-up. */
export async function refuseKeys(client: Client, prefix: string): Promise<void> {
  const { kvs } = await client.kv.get(fromText(prefix), { prefix: true, limit: 1 });
  if (kvs.length === 0) return;
  throw new CommandFailure(
    exitCodes.invalidInput,
    `prefix ${quoteText(prefix)} has keys. Delete with quoratectl del --prefix ${quoted(prefix)} first`,
  );
}

export async function cleanUp(client: Client, terminal: Terminal, flags: CheckFlags): Promise<void> {
  const { header } = await client.kv.delete(fromText(flags.prefix), { prefix: true });
  if (terminal.interruption().aborted) throw new SilentFailure(exitCodes.interrupted);
  const { revision } = header;
  if (!flags.autoCompact) return;
  terminal.out(`Compacting with revision ${revision}\n`);
  terminal.flush();
  await client.kv.compact(revision, { physical: true });
  terminal.out(`Compacted with revision ${revision}\n`);
}

/** Returns true if there were no errors. */
export function printErrors(terminal: Terminal, { errors }: LoadReport): boolean {
  if (errors.size === 0) return true;
  terminal.out('FAIL: too many errors\n');
  for (const [text, count] of errors) terminal.out(`FAIL: ERROR(${text}) -> ${count}\n`);
  return false;
}
