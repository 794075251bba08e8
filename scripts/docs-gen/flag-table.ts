/** The flags of `quorate serve` as a table for docs/reference/flags.md. */
import { anyText, type Kind, yesOrNo } from '../../server/config/flag-types.js';
import { serveOptions } from '../../server/options/node-options.js';

/** Phrases of the error texts that the page says once, under "How to write values", and what stays of each. */
const shortForms: readonly (readonly [RegExp, string])[] = [
  [/^1 to 32 (?:distinct )?comma-separated items, each .*/, 'list'],
  [/^1 to (\d+) (?:distinct )?comma-separated items, each .*/, 'list of up to $1'],
  [/^a whole number from /, ''],
  [/, or a (duration|size) such as .*/, ''],
  [/^(a positive duration|a duration of at least 1s),? such as .*/, '$1'],
  [/^a duration such as \w+ or \w+/, 'duration'],
  [/; a name is .*/, ''],
  [/^one of /, ''],
  [/^a path$/, 'path'],
];

function valueOf({ takes }: Kind<unknown>): string {
  if (takes === yesOrNo.takes) return 'boolean';
  if (takes === anyText.takes) return 'text';
  return shortForms.reduce((text, [phrase, short]) => text.replace(phrase, short), takes);
}

/** The page names these flags in a sentence. */
const isAlias = (flag: string): boolean => flag.startsWith('experimental-');

/** As in `--help`, the default follows the meaning. The page says once that a boolean is false by default. */
export function flagTable(): string {
  const rows = Object.entries(serveOptions)
    .filter(([flag]) => !isAlias(flag))
    .map(([flag, option]) => {
      const hasPreset = 'preset' in option && option.preset !== false && !option.help.includes('(default');
      const preset = hasPreset ? ` (default: ${String(option.preset)})` : '';
      return `| \`--${flag}\` | ${option.help}${preset} | ${valueOf(option.kind)} |`;
    });
  return ['| flag | meaning | value |', '|---|---|---|', ...rows].join('\n');
}
