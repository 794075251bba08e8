/** The flags of `quorate serve` as a table for docs/reference/flags.md. */
import { anyText, type Kind, yesOrNo } from '../../server/config/flag-types.js';
import { serveOptions } from '../../server/options/node-options.js';

/** Phrases of the error texts that the page says once, under "How to write values", and what stays of each. */
const shortForms: readonly (readonly [RegExp, string])[] = [
  [/^1 to (\d+) (?:distinct )?comma-separated items, each .*/, 'list of up to $1'],
  [/^a whole number from /, ''],
  [/, or a (duration|size) such as .*/, ''],
  [/^one of /, ''],
  [/^a path$/, 'path'],
];

function valueOf({ takes }: Kind<unknown>): string {
  if (takes === yesOrNo.takes) return 'boolean';
  if (takes === anyText.takes) return 'text';
  return shortForms.reduce((text, [phrase, short]) => text.replace(phrase, short), takes);
}

export function flagTable(): string {
  const rows = Object.entries(serveOptions).map(([flag, option]) => {
    const preset = 'preset' in option ? `\`${String(option.preset)}\`` : '';
    return `| \`--${flag}\` | ${option.help} | ${valueOf(option.kind)} | ${preset} |`;
  });
  return ['| flag | meaning | value | default |', '|---|---|---|---|', ...rows].join('\n');
}
