/** `endpoint`: the commands that query members one by one, all of them unless --members names some. */
import type { Command } from 'commander';
import { defineGroup } from '../../command-context.js';
import { boolFlag } from '../../command-line/flags.js';
import { hashKvCommand } from './hashkv.js';
import { healthCommand } from './health.js';
import { statusCommand } from './status.js';

export const endpointCommand = (): Command =>
  defineGroup('endpoint', "Check each member's health, status or data hash")
    .addOption(boolFlag('--cluster', false, 'Check all members, as when --members is not set'))
    .addCommand(healthCommand())
    .addCommand(statusCommand())
    .addCommand(hashKvCommand());
