/** `version`: of this program, and of the API it speaks. */
import type { Command } from 'commander';
import { version } from '../../../server/process/version.js';
import { defineCommand } from '../command-context.js';
import { apiVersion } from '../output/usage.js';

export const versionCommand = (): Command =>
  defineCommand('version', 'Prints the version of quoratectl', async ({ terminal }) => {
    terminal.out(`quoratectl version: ${version}\nAPI version: ${apiVersion}\n`);
  });
