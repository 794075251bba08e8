/** `doctor`: what is wrong with the cluster, and what to do about it. */
import type { Command } from 'commander';
import type { Settings } from '../../../server/config/client-settings.js';
import { ageOf, incidentsIn } from '../../../doctor/incidents/incidents.js';
import { recentEventLines } from '../../../doctor/recent-events.js';
import type { Diagnosis, Finding } from '../../../doctor/rules/examination.js';
import { type Output, unsupportedFormat } from '../output/printer.js';
import { defineCommand, type Run } from '../command-context.js';
import { SilentFailure, usageWithExample } from '../command-error.js';
import { flagValues } from '../command-line/arguments.js';
import type { Globals } from '../globals.js';

const description = `Prints a verdict, then each finding with its evidence and the steps to fix it. It needs no leader
or quorum, and changes nothing. With --data-dir, it also explains why that node exited or what it is
waiting for, and logs in with the credentials and the peer key of that node's --config-file.
Otherwise, with authentication enabled, you need the root role to see all findings.

It takes up to 3 s, or 11 s if the leader is very busy or paused. A distant NATS server gets more
time. To choose the times, set --dial-timeout and --command-timeout.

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
  const sameFlags = [...context.settings.keys()].some(isAboutConnection) ? [SAME_FLAGS] : [];
  await context.print(diagnosisOutput(nodeSettings.size > 0 ? [OWN_LOGIN] : sameFlags), diagnosis);
  if (diagnosis.health !== 'healthy') throw new SilentFailure(exitCodeOf[diagnosis.health]);
};

const isAboutConnection = (flag: string): boolean => !['write-out', 'hex', 'debug'].includes(flag);

const findingLines = ({ severity, kind, what, evidence, remedy }: Finding): readonly string[] => [
  '',
  `${severity.toUpperCase()}: ${what} [${kind}]`,
  ...evidence.map((line) => `  - ${line}`),
  '  What to do:',
  ...remedy.map((step, index) => `    ${index + 1}. ${step}`),
];

/** `howToRun` is shown if a remedy has a command. */
const diagnosisOutput = (howToRun: readonly string[]): Output<Diagnosis> => ({
  simple: ({ verdict, findings, notes = [], facts, logged = [], events = [] }) => {
    const shown = [...findings, ...notes];
    const hasCommand = shown.some(({ remedy }) => remedy.some((line) => line.includes('quoratectl ')));
    const details = [...logged, ...facts, ...(hasCommand ? howToRun : [])];
    const gap = shown.length > 0 && details.length > 0 ? [''] : [];
    return [verdict, ...shown.flatMap(findingLines), ...gap, ...details, ...recentEventLines(events, logged)];
  },
  json: ({ notes = [], events = [], ...diagnosis }) => ({
    ...diagnosis,
    findings: diagnosis.findings.map((finding) => ({ ...finding })),
    notes: notes.map((note) => ({ ...note })),
    events: events.map((event) => ({ ...event })),
    incidents: incidentsIn(events).map((each) => ({
      at_ms: Math.round(each.at_ms),
      age_ms: Math.round(ageOf(each)),
      level: each.isWarning ? 'warn' : 'info',
      text: each.text,
    })),
  }),
});

const SAME_FLAGS = 'Run the suggested commands with the same connection flags as this one.';
const OWN_LOGIN = "Only doctor uses the node's credentials. Run the suggested commands with your context or login.";
