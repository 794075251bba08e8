/** Refuses a flag whose value is empty, as from an unset shell variable. Its default would do something else. */
import type { Command, Option } from 'commander';
import { bare } from '../../../server/config/spellings.js';
import { badArguments } from '../command-error.js';
import { pathOf, programOf } from './command-names.js';

/** The global flags that choose where a command acts. Any other may be empty, to override a variable or a context. */
const TARGET = /^(servers|cluster-name|members|nats-context|data-dir)$/;
/** The commands' own flags that mean "none" if empty: credentials, and those that etcdctl defaults to "". */
const OPTIONAL = /^(dest-(?!servers|cluster-name|prefix).*|new-user-password|peer-key-file|order|sort-by)$/;

export function refuseEmptyValue(command: Command, option: Option, value: string): void {
  // `context save` removes a setting whose flag is empty.
  if (bare(value) !== '' || pathOf(command)[0] === 'context') return;
  const isGlobal = programOf(command).options.includes(option);
  const isRefused = isGlobal ? TARGET.test(option.name()) : !OPTIONAL.test(option.name());
  if (isRefused) throw badArguments(`${option.long} is empty; give it a value, or leave the flag out`);
}
