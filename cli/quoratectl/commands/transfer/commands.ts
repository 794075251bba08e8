/** The command lines of `export` and `import`. Their implementations are loaded on demand. */
import type { Command } from 'commander';
import { loginOf } from '../../../../server/config/client-settings.js';
import { defineCommand, type Run } from '../../command-context.js';
import { badArguments, usageWithExample } from '../../command-error.js';
import { boolFlag, nameFlag } from '../../command-line/flags.js';
import { type Format, unsupportedFormat } from '../../output/printer.js';
import type { ImportFlags } from './import.js';

const exportDescription = `Writes the keys of one revision to standard output, sorted, one on each line.
The file holds no history or users. For a backup, use quoratectl snapshot save.

Examples:
  quoratectl export > keys.json
  quoratectl export /app/ > app.json`;

export const exportCommand = (): Command =>
  defineCommand('export', 'Write all keys, or those with a prefix, as JSON', runExport, ['keys'])
    .usage('[prefix]')
    .summary(exportDescription)
    .addOption(boolFlag('--include-leased', false, 'Also export the keys that have a lease, with the time left'));

const runExport: Run<{ readonly includeLeased: boolean }> = async (context, [prefix, ...rest], flags) => {
  if (prefix === '') throw badArguments('the prefix is empty; to export all keys, leave it out');
  if (rest.length > 0)
    throw usageWithExample('too many arguments for export', 'at most a prefix', 'export /app/ > app.json');
  refuseOtherFormats(context.format());
  context.terminal.promptOnStderr();
  const { exportKeys } = await import('./export.js');
  await exportKeys(context, prefix ?? '', flags.includeLeased);
};

const importDescription = `Reads the output of quoratectl export, etcdctl get -w json or consul kv export. The file - is
standard input. The whole file is checked before the first write.

Equal values are not written again, so you can repeat an import that was interrupted. If a key has a
different value, it keeps that value and the exit code is 1, unless you give --overwrite.

Examples:
  quoratectl import app.json --dry-run
  quoratectl import app.json --overwrite
  quoratectl import --from-jetstream settings`;

export const importCommand = (): Command =>
  defineCommand('import', 'Copy keys from an export or a JetStream bucket', runImport, ['files'])
    .usage('<file>')
    .summary(importDescription)
    .addOption(nameFlag('--from-jetstream <bucket>', '', 'Copy this key-value bucket to the prefix <bucket>/'))
    .addOption(boolFlag('--no-dest-prefix', false, "Copy the bucket's keys without that prefix"))
    .addOption(boolFlag('--dry-run', false, 'Show the changes without writing them'))
    .addOption(boolFlag('--overwrite', false, 'Replace values that are different'))
    .addOption(
      boolFlag('--include-leased', false, 'Also import leased keys; without a TTL in the file, they never expire'),
    );

const runImport: Run<ImportFlags> = async (context, words, flags) => {
  const sources = words.length + (flags.fromJetstream === '' ? 0 : 1);
  if (sources !== 1) {
    throw usageWithExample('import needs one source', 'a file, - or --from-jetstream BUCKET', 'import keys.json');
  }
  if (flags.noDestPrefix && flags.fromJetstream === '') throw badArguments('--no-dest-prefix needs --from-jetstream');
  const { name, password } = loginOf(context.globals);
  if (words[0] === '-' && name !== '' && password === undefined) {
    throw badArguments('cannot ask for the password, because standard input is the file; set QUORATECTL_PASSWORD');
  }
  refuseOtherFormats(context.format());
  context.terminal.promptOnStderr();
  const { importKeys } = await import('./import.js');
  await importKeys(context, words[0], flags);
};

function refuseOtherFormats(format: Format): void {
  if (format !== 'simple' && format !== 'json') throw unsupportedFormat(format);
}
