/** The layout of `--help` in all programs. It does not depend on the terminal. */
import { Help } from 'commander';

const WIDTH = 100;

/** A longer term gets its own line, so that it does not narrow the column of descriptions. */
const TERM_WIDTH_MAX = 38;

export type Row = readonly [term: string, text: string];

export const helpPage = (...blocks: readonly string[]): string =>
  `${blocks.filter((block) => block !== '').join('\n\n')}\n`;

/** A heading and two columns; empty if there are no rows. */
export function section(heading: string, rows: readonly Row[]): string {
  if (rows.length === 0) return '';
  const width = Math.max(0, ...rows.map(([term]) => term.length).filter((length) => length <= TERM_WIDTH_MAX));
  const indent = ' '.repeat(width + 4);
  const lines = rows.map(([term, text]) => {
    const start = term.length > width ? `${term}\n${indent}` : term.padEnd(width + 2);
    return `  ${start}${wrapped(text, WIDTH - indent.length).replaceAll('\n', `\n${indent}`)}`.trimEnd();
  });
  return [wrapped(`${heading}:`, WIDTH), ...lines].join('\n');
}

export type Example = readonly [purpose: string, line: string];

export const examplesOf = (program: string, examples: readonly Example[]): string =>
  ['Examples:', ...examples.map(([purpose, line]) => `  # ${purpose}\n  ${program} ${line}`.trimEnd())].join('\n');

/** A default is not shown if it is empty, or if the text already explains it. */
export const withDefault = (text: string, preset: string): string =>
  preset === '' || preset === 'false' || text.includes('(default: ') ? text : `${text} (default: ${preset})`;

/** Breaks the text into lines at its spaces. */
export const wrapped = (text: string, width: number): string =>
  Object.assign(new Help(), { minWidthToWrap: 0 }).boxWrap(text, width);
