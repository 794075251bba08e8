/** `check perf | datascale`: the commands and their flags. */
import type { Command } from 'commander';
import { defineCommand, defineGroup } from '../../command-context.js';
import type { Run } from '../../command-context.js';
import { boolFlag, choiceFlag, textFlag } from '../../command-line/flags.js';
import { loadNames } from './shared.js';
import type { CheckFlags } from './shared.js';

const datascaleHelp = 'Check the memory usage of holding data for different workloads on a given member.';
const datascaleDescription = `The memory is that of one member's process: the first one that
\`--members\` names, else the first one of the member list.`;

export const checkCommand = (): Command =>
  defineGroup('check', 'commands for checking properties of the cluster')
    .addCommand(withFlags(defineCommand('perf', 'Check the performance of the cluster', perf), 'performance'))
    .addCommand(
      withFlags(defineCommand('datascale', datascaleHelp, datascale), 'datascale').summary(datascaleDescription),
    );

const perf: Run<CheckFlags> = async (context, _words, flags) => (await import('./perf.js')).checkPerf(context, flags);

const datascale: Run<CheckFlags> = async (context, _words, flags) =>
  (await import('./datascale.js')).checkDatascale(context, flags);

const withFlags = (command: Command, what: string): Command =>
  command
    .usage('[options]')
    .addOption(
      choiceFlag(
        '--load',
        's',
        `The ${what} check's workload model. Accepted workloads: s(small), m(medium), l(large), xl(xLarge)`,
        loadNames,
      ),
    )
    .addOption(
      textFlag('--prefix', `/etcdctl-check-${command.name()}/`, `The prefix for writing the ${what} check's keys.`),
    )
    .addOption(boolFlag('--auto-compact', false, 'Compact storage with last revision after test is finished.'));
