/** Writes limits and their descriptions as a Markdown table. */

export interface LimitDescription {
  readonly bounds: string;
  /** What happens at the limit. */
  readonly then: string;
  readonly flag?: string;
}

export function table(
  rows: Readonly<Record<string, LimitDescription>>,
  values: Readonly<Record<string, number>>,
): string {
  const lines = Object.entries(values).map(([name, value]) => {
    const { bounds, then, flag } = rows[name] ?? { bounds: '', then: '' };
    const shownFlag = flag === undefined ? '' : `\`${flag}\``;
    return `| \`${name}\` | ${inUnits(name, value)} | ${bounds} | ${then} | ${shownFlag} |`;
  });
  return ['| bound | is | on | then | flag |', '|---|---:|---|---|---|', ...lines].join('\n');
}

function inUnits(name: string, value: number): string {
  if (/_ms(_|$)/.test(name)) return `${value.toLocaleString('en')} ms`;
  if (!/(^|_)bytes(_|$)/.test(name)) return value.toLocaleString('en');
  if (value >= 1024 ** 3 && value % 1024 ** 3 === 0) return `${value / 1024 ** 3} GiB`;
  return value % 1024 ** 2 === 0 ? `${value / 1024 ** 2} MiB` : `${value / 1024} KiB`;
}
