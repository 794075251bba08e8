/** `snapshot`: the commands for etcd snapshot files. Their code is loaded on demand. */
import type { Command } from 'commander';
import { quoted } from '../../../../server/config/spellings.js';
import { defineCommand, defineGroup } from '../../command-context.js';
import type { Run } from '../../command-context.js';
import { CommandFailure, exitCodes, usageWithExample } from '../../command-error.js';
import { boolFlag, fileFlag, nameFlag } from '../../command-line/flags.js';

const saveExamples = `Examples:
  quoratectl snapshot save backup.db`;

export const snapshotCommand = (): Command =>
  defineGroup('snapshot', "Save and verify snapshot files, in etcd's format")
    .addCommand(
      defineCommand('save', 'Back up the cluster to a file', save, ['files'])
        .usage('<path>')
        .summary(saveExamples)
        .addOption(boolFlag('--serializable', false, 'Save without a quorum; the latest writes may be missing'))
        .addOption(fileFlag('--peer-key-file', "Act as root using the members' peer key, which needs no quorum")),
    )
    .addCommand(
      defineCommand('status', 'Verify a snapshot file, and show its revision and size', status, ['files'])
        .usage('<path>')
        .addOption(
          boolFlag('--skip-hash-check', false, "Accept a file without a SHA-256, such as etcd's member/snap/db"),
        ),
    )
    .addCommand(restoreCommand());

const save: Run<{ readonly serializable: boolean; readonly peerKeyFile: string }> = async (context, words, flags) => {
  const path = fileArgument(words, 'snapshot save expects one argument', 'save');
  const { serializable, peerKeyFile } = flags;
  const { saveSnapshot } = await import('./save.js');
  if (peerKeyFile === '') return saveSnapshot(context, path, serializable);
  const asRoot = (await import('../../cluster/by-peer-key.js')).byPeerKey(context, peerKeyFile);
  await asRoot((root) => saveSnapshot({ ...context, client: () => Promise.resolve(root) }, path, serializable));
};

const status: Run<{ readonly skipHashCheck: boolean }> = async (context, words, { skipHashCheck }) => {
  const path = fileArgument(words, 'snapshot status requires exactly one argument', 'status');
  await (await import('./status.js')).printStatus(context, path, skipHashCheck);
};

function fileArgument([path = '', ...more]: readonly string[], complaint: string, command: string): string {
  if (path !== '' && path !== '-' && more.length === 0) return path;
  throw usageWithExample(complaint, 'the name of a file', `snapshot ${command} backup.db`);
}

const RESTORE_VALUES = [
  ...['--bump-revision', '--initial-advertise-peer-urls', '--initial-cluster', '--initial-cluster-token'],
  ...['--initial-members', '--name', '--wal-dir'],
];
const RESTORE_SWITCHES = ['--mark-compacted', '--skip-hash-check'];

/** Only points to `quorate restore`. Accepts the flags of a restore, so that a full command line gets that hint too. */
function restoreCommand(): Command {
  const command = defineCommand('restore', 'Not available here: run quorate restore for each member', restore);
  const help = 'See quorate restore --help';
  for (const name of RESTORE_VALUES) command.addOption(nameFlag(`${name} <ignored>`, '', help).hideHelp());
  for (const name of RESTORE_SWITCHES) command.addOption(boolFlag(name, false, help).hideHelp());
  return command;
}

const restore: Run<unknown> = (_context, [path = 'FILE']) => {
  throw new CommandFailure(
    exitCodes.error,
    'use quorate restore instead, once for each member, for example: ' +
      `quorate restore ${quoted(path)} --name n1 --initial-members n1,n2,n3 --data-dir DIR`,
  );
};
