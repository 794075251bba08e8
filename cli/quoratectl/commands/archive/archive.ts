/** `archive`: the commands that read the archive's files, without a cluster. Their code is loaded on demand. */
import type { Command } from 'commander';
import { defineCommand, defineGroup, type Run } from '../../command-context.js';
import { boolFlag, countFlag, nameFlag, textFlag } from '../../command-line/flags.js';
import type { ListFlags } from './list.js';
import type { StatusFlags } from './status.js';

const clusterFlag = () => nameFlag('--cluster-id <id>', '', 'Only the cluster with this hexadecimal ID');

export const archiveCommand = (): Command =>
  defineGroup('archive', 'Read the archive of changes in a backup directory')
    .addCommand(
      defineCommand('list', 'List who changed what and when; --user filters by author', list, ['files'])
        .usage('<directory>...')
        .addOption(textFlag('--prefix <prefix>', '', 'Only keys with this prefix'))
        .addOption(
          nameFlag('--since <revision|time>', '', 'Start at this revision, or at a time such as 14:05 or "2h ago"'),
        )
        .addOption(nameFlag('--until <revision|time>', '', 'Stop at this revision or time'))
        .addOption(countFlag('--limit', 'Print at most this many lines (default: all)'))
        .addOption(clusterFlag()),
    )
    .addCommand(
      defineCommand('status', 'Show which revisions and times can be restored', status, ['files'])
        .usage('<directory>...')
        .addOption(boolFlag('--verify', false, "Also check that the members' files hold the same changes"))
        .addOption(clusterFlag()),
    );

const list: Run<ListFlags> = async (...call) => (await import('./list.js')).list(...call);
const status: Run<StatusFlags> = async (...call) => (await import('./status.js')).status(...call);
