/** `member`: the commands that list and change the members of the cluster. */
import type { Command } from 'commander';
import { defineGroup } from '../../command-context.js';
import { addCommand, replaceCommand } from './announce.js';
import { promoteCommand, removeCommand, updateCommand } from './change.js';
import { listCommand } from './list.js';

export const memberCommand = (): Command =>
  defineGroup('member', 'List, add, replace and remove members')
    .addCommand(addCommand())
    .addCommand(listCommand())
    .addCommand(promoteCommand())
    .addCommand(removeCommand())
    .addCommand(replaceCommand())
    .addCommand(updateCommand());
