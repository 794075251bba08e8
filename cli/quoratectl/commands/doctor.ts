/** `doctor`: what is wrong with the cluster, and what to do about it. */
import type { Command } from 'commander';
import type { Settings } from '../../../server/config/client-settings.js';
import { unsupportedFormat } from '../output/printer.js';
import { defineCommand, type Run } from '../command-context.js';
import { SilentFailure, usageWithExample } from '../command-error.js';
import { flagValues } from '../command-line/arguments.js';
import type { Globals } from '../globals.js';

const description = `Prints a verdict, then each finding with its evidence and the steps to fix it. It needs no leader
or quorum, and changes nothing. With --data-dir, it also explains why that node exited or what it is
waiting for, and logs in with the credentials and the peer key of that node's --config-file.
Otherwise, with authentication enabled, you need the root role to see all findings.

It takes up to 3 s, or 11 s if the leader is very busy or paused. A distant NATS server gets more
time. If its NATS server fails meanwhile, it starts again at another. To choose the times, set
--dial-timeout and --command-timeout.

Notes and the last day's events do not affect the exit code. But a long stall remains a
warning for a minute, and repeated elections for 15 minutes.

Exit codes: 0 healthy, 1 warnings, 2 down or unreachable.

Examples:
  quoratectl doctor
  quoratectl doctor --data-dir n1.quorate`;

const exitCodeOf = { healthy: 0, warning: 1, down: 2 } as const;

export const doctorCommand = (): Command =>
  defineCommand('doctor', 'Diagnose the cluster, and suggest fixes', doctor).summary(description);

const doctor: Run<unknown> = async (context, words) => {
  if (words.length > 0) throw usageWithExample('too many arguments for doctor', 'none', 'doctor -w json');
  const format = context.format();
  if (format !== 'simple' && format !== 'json') throw unsupportedFormat(format);
  const globalsWith = (added: Settings): Globals =>
    flagValues(context.program, new Map([...context.settings, ...added])) as Globals;
  const nodeSettings: Settings =
    context.globals.dataDir === ''
      ? new Map()
      : (await import('../cluster/node-login.js')).nodeLogin(context.settings, globalsWith);
  const login = nodeSettings.has('auth-jwt-token') ? {} : await context.login();
  const globals = { ...globalsWith(nodeSettings), ...login };
  const { diagnoseCluster } = await import('../cluster/diagnose-cluster.js');
  const diagnosis = await diagnoseCluster(globals, context.settings);
  const { diagnosisOutput } = await import('./diagnostics/diagnosis-output.js');
  const sameFlags = context.settings.keys().some(isAboutConnection) ? [SAME_FLAGS] : [];
  await context.print(diagnosisOutput(nodeSettings.size > 0 ? [OWN_LOGIN] : sameFlags), diagnosis);
  if (diagnosis.health !== 'healthy') throw new SilentFailure(exitCodeOf[diagnosis.health]);
};

const isAboutConnection = (flag: string): boolean => !['write-out', 'hex', 'debug'].includes(flag);

const SAME_FLAGS = 'Run the suggested commands with the same connection flags as this one.';
const OWN_LOGIN = "Only doctor uses the node's credentials. Run the suggested commands with your context or login.";
