/** `archive`: the commands that read the archive's files, without a cluster. Their code is loaded on demand. */
import type { Command } from 'commander';
import { defineCommand, defineGroup, type Run } from '../../command-context.js';
import { boolFlag, countFlag, nameFlag, textFlag } from '../../command-line/flags.js';
import type { ListFlags } from './list.js';
import type { StatusFlags } from './status.js';

const clusterFlag = () => nameFlag('--cluster-id', '', 'only the cluster with this ID, in hex');

export const archiveCommand = (): Command =>
  defineGroup('archive', 'Reads the archive of changes in a backup directory')
    .addCommand(
      defineCommand('list', 'Lists who changed what and when; --user selects the author', list, ['files'])
        .usage('[options] <directory>...')
        .addOption(textFlag('--prefix', '', 'only changes of keys with this prefix'))
        .addOption(nameFlag('--since', '', 'from this revision or time on, such as 14:05 or "2h ago"'))
        .addOption(nameFlag('--until', '', 'up to this revision or time'))
        .addOption(countFlag('--limit', 'maximum number of lines, 0 for all'))
        .addOption(clusterFlag()),
    )
    .addCommand(
      defineCommand('status', 'Shows which revisions and times can be restored', status, ['files'])
        .usage('[options] <directory>...')
        .addOption(boolFlag('--verify', false, "also check that the members' files hold the same changes"))
        .addOption(clusterFlag()),
    );

const list: Run<ListFlags> = async (...call) => (await import('./list.js')).list(...call);
const status: Run<StatusFlags> = async (...call) => (await import('./status.js')).status(...call);
