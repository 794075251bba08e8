/** `check perf | datascale`: the commands and their flags. */
import type { Command } from 'commander';
import { defineCommand, defineGroup } from '../../command-context.js';
import type { Run } from '../../command-context.js';
import { boolFlag, choiceFlag, textFlag } from '../../command-line/flags.js';
import { loadNames } from './shared.js';
import type { CheckFlags } from './shared.js';

export const checkCommand = (): Command =>
  defineGroup('check', 'Run a load test against the cluster')
    .addCommand(withFlags(defineCommand('perf', 'Write for 60 seconds, and check throughput and latency', perf)))
    .addCommand(
      withFlags(defineCommand('datascale', 'Write many keys, and measure how much memory they use', datascale)).summary(
        'Measures the first member in --members, or else the first in the member list.',
      ),
    );

const perf: Run<CheckFlags> = async (context, _words, flags) => (await import('./perf.js')).checkPerf(context, flags);

const datascale: Run<CheckFlags> = async (context, _words, flags) =>
  (await import('./datascale.js')).checkDatascale(context, flags);

const withFlags = (command: Command): Command =>
  command
    .addOption(choiceFlag('--load', 's', 'Size of the test, from small to extra large', loadNames))
    .addOption(textFlag('--prefix <prefix>', `/etcdctl-check-${command.name()}/`, 'Where to write the test keys'))
    .addOption(boolFlag('--auto-compact', false, 'Compact the history of all keys afterwards'));
