/** `ls`: the keys and folders of one level. */
import type { Command } from 'commander';
import { bytesAsJson, fromText } from '../../../common/base/bytes.js';
import { counted, grouped } from '../../../common/text/amounts.js';
import { shownBytes } from '../../../common/text/escaping.js';
import type { FolderEntry } from '../cluster/list-folder.js';
import { defineCommand, type Run } from '../command-context.js';
import { badArguments, exitCodes, usageWithExample } from '../command-error.js';
import { type Output, TABLE_ROWS_MAX, unsupportedFormat } from '../output/printer.js';

const description = `A folder is the part of a key up to the next slash. Its count includes the keys at every depth.

Examples:
  quoratectl ls
  quoratectl ls /app/`;

export const lsCommand = (): Command =>
  defineCommand('ls', 'List the keys and folders of one level', ls, ['keys']).usage('[prefix]').summary(description);

const ls: Run<unknown> = async (context, [prefix = '', ...rest]) => {
  if (rest.length > 0) throw usageWithExample('too many arguments for ls', 'at most a prefix', 'ls /app/');
  const { terminal } = context;
  const format = context.format();
  if (!(format in entriesOutput)) throw unsupportedFormat(format);
  const { listFolder } = await import('../cluster/list-folder.js');
  const print = await context.printer(entriesOutput);
  terminal.promptOnStderr();
  terminal.exitWhenOutputCloses(exitCodes.success);
  // A table and a JSON document are printed whole.
  const gathered: FolderEntry[] = [];
  for await (const entries of listFolder(context, fromText(prefix))) {
    if (format === 'simple') print(entries);
    else gathered.push(...entries);
    if (format === 'table' && gathered.length > TABLE_ROWS_MAX) {
      throw badArguments(`more than ${grouped(TABLE_ROWS_MAX)} entries are too many for a table; use another format`);
    }
    await terminal.drain();
  }
  print(gathered);
};

const entriesOutput: Output<readonly FolderEntry[]> = {
  simple: (entries, hex) =>
    entries.map(({ path, count }) => {
      const name = hex ? path.toHex().replace(/../g, '\\x$&') : shownBytes(path, Infinity);
      return count === undefined ? name : `${name}  (${counted(count, 'key')})`;
    }),
  table: (entries) => ({
    titles: ['PATH', 'KEYS'],
    rows: entries.map(({ path, count }) => [shownBytes(path, Infinity), String(count ?? '')]),
  }),
  json: (entries) => ({
    entries: entries.map(({ path, count }) =>
      count === undefined ? { key: bytesAsJson(path) } : { folder: bytesAsJson(path), count },
    ),
  }),
};
