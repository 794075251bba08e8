/** The help page of a command. */
import type { Command, Option } from 'commander';
import { helpPage, type Row, section, withDefault } from '../../../server/config/help-page.js';
import { lineOf } from '../command-line/command-names.js';
import { optionsOf } from '../command-line/unknown-flags.js';

export function usageOf(command: Command, program: Command): string {
  const globals = command === program ? [] : program.options;
  const flags = optionsOf(command).filter((option) => !option.hidden && !globals.includes(option));
  return helpPage(
    `${command.description()}.`,
    `Usage: ${lineOf(command)} [flags] ${command.usage().replace('[options]', '')}`.trimEnd(),
    command.summary(),
    ...sectionsOf(command.commands, 'Commands', (each) => [
      [each.name(), ...each.aliases()].join(', '),
      each.description(),
    ]),
    ...sectionsOf(flags, 'Flags', flagRow),
    command === program
      ? 'Every flag above is also an environment variable: --some-flag is QUORATECTL_SOME_FLAG.'
      : 'Global flags such as --servers, --user and -w are listed by quoratectl --help.',
  );
}

function sectionsOf<T extends Command | Option>(items: readonly T[], usual: string, rowOf: (item: T) => Row): string[] {
  const headingOf = (item: T): string => ('commands' in item ? item.helpGroup() : item.helpGroupHeading) || usual;
  const headings = [...new Set(items.map(headingOf))];
  return headings.map((heading) => section(heading, items.filter((item) => headingOf(item) === heading).map(rowOf)));
}

function flagRow(option: Option): Row {
  const preset = option.defaultValueDescription ?? String(option.defaultValue);
  return [option.flags.replace(' [bool]', ''), withDefault(option.description, preset === '0' ? '' : preset)];
}
