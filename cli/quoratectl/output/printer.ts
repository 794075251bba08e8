/** Prints a command's result in the format that `-w` selects. Each command declares its formats as an `Output`. */
import { formats } from '../globals.js';
import { goJson } from '../go-format/json.js';
import type { Json, JsonObject } from '../go-format/json.js';
import { quoteText } from '../go-format/quote.js';
import { CommandFailure, exitCodes } from '../command-error.js';
import { didYouMean } from '../../../common/base/suggestions.js';
import type { Terminal } from '../terminal/terminal.js';
import type { Rows } from './table.js';

/** For a list that can be long. The time to draw a table grows with the square of its rows. */
export const TABLE_ROWS_MAX = 3_000;

/** A line without its line end. It goes to standard output unless it is marked. */
export type Line = string | Uint8Array | { readonly stderr: string };

/** A result in each format. A format that is left out is refused; `hex` is the flag `--hex`. */
export interface Output<T> {
  readonly simple: (result: T, hex: boolean) => readonly Line[];
  readonly json?: (result: T, hex: boolean) => Json;
  readonly fields?: (result: T, hex: boolean) => readonly string[];
  readonly table?: (result: T) => Rows;
  /** The name of a message of rpc.proto, and its fields by their names there. */
  readonly protobuf?: (result: T) => readonly [type: string, fields: JsonObject];
}

export type Printer<T> = (result: T) => void;

export type Format = (typeof formats)[number];

export function formatOf(text: string): Format {
  const format = formats.find((known) => known === text.trim().toLowerCase());
  if (format === undefined) {
    const takes = `-w takes ${formats.join(', ')}, not ${quoteText(text)}${didYouMean(text.trim(), formats)}`;
    throw new CommandFailure(exitCodes.badFeature, `unsupported output format; ${takes}`);
  }
  return format;
}

export const unsupportedFormat = (format: Format): CommandFailure =>
  new CommandFailure(exitCodes.badFeature, `${format} not supported as output format`);

/** An unsupported format fails at the first result, as in etcdctl. Tables and protobuf are loaded on demand. */
export async function loadPrinter<T>(
  output: Output<T>,
  format: Format,
  hex: boolean,
  terminal: Terminal,
): Promise<Printer<T>> {
  const { simple, json, fields, table, protobuf } = output;
  const print = (lines: readonly Line[]): void => lines.forEach((line) => printLine(terminal, line));
  if (format === 'simple') return (result) => print(simple(result, hex));
  if (format === 'json' && json !== undefined) return (result) => print([goJson(json(result, hex))]);
  if (format === 'fields' && fields !== undefined)
    return (result) => terminal.out([...fields(result, hex), ''].join('\n'));
  if (format === 'table' && table !== undefined) {
    const { drawTable } = await import('./table.js');
    return (result) => print([drawTable(table(result))]);
  }
  if (format === 'protobuf' && protobuf !== undefined) {
    const { encodeMessage } = await import('./protobuf.js');
    return (result) => terminal.out(encodeMessage(...protobuf(result)));
  }
  return () => {
    throw unsupportedFormat(format);
  };
}

function printLine(terminal: Terminal, line: Line): void {
  if (typeof line === 'string') terminal.out(`${line}\n`);
  else if ('stderr' in line) terminal.complain(`${line.stderr}\n`);
  else for (const chunk of [line, '\n']) terminal.out(chunk);
}

/** The simple and table formats of a list: the simple one has the same rows, without titles. */
export const tabular = <T>(table: (result: T) => Rows, separator = ', '): Output<T> => ({
  simple: (result) => table(result).rows.map((row) => row.join(separator)),
  table,
});

/** Rows as lines whose columns begin below each other. */
export function alignedLines(rows: Rows['rows']): string[] {
  const widths = rows[0]?.map((_, at) => rows.reduce((most, row) => Math.max(most, row[at]?.length ?? 0), 0)) ?? [];
  return rows.map((row) =>
    row
      .map((cell, at) => cell.padEnd(widths[at] ?? 0))
      .join('  ')
      .trimEnd(),
  );
}
