/** `doctor`: what is wrong with the cluster, and what to do about it. */
import type { Command } from 'commander';
import type { Diagnosis, Finding } from '../../../server/doctor/rules/examination.js';
import { type Output, unsupportedFormat } from '../output/printer.js';
import { defineCommand, type Run } from '../command-context.js';
import { SilentFailure, wrongWords } from '../command-error.js';

const description = `Asks every member that it can reach. It needs no leader and no quorum, and changes nothing.
It prints a verdict, then each finding with its evidence and its remedy.

The exit code is 0 for a healthy cluster, 1 for warnings, and 2 if it does not serve or cannot be reached.
With --data-dir it also says why that node has ended, or what it waits for.
It answers within 3 s, or within 11 s if the leader is very busy or paused.
Over a slow link, give a longer --dial-timeout and --command-timeout.
While authentication is enabled, only the role root sees all findings.`;

const exitCodeOf = { healthy: 0, warning: 1, down: 2 } as const;

export const doctorCommand = (): Command =>
  defineCommand('doctor', 'Says what is wrong with the cluster, and what to do', doctor).summary(description);

const doctor: Run<unknown> = async (context, words) => {
  if (words.length > 0) throw wrongWords('doctor has an argument too many', 'none', 'doctor -w json');
  const format = context.format();
  if (format !== 'simple' && format !== 'json') throw unsupportedFormat(format);
  const globals = { ...context.globals, ...(await context.login()) };
  const { diagnoseCluster } = await import('../cluster/diagnose-cluster.js');
  const diagnosis = await diagnoseCluster(globals, context.settings);
  await context.print(diagnosisOutput([...context.settings.keys()].some(isAboutConnection)), diagnosis);
  if (diagnosis.health !== 'healthy') throw new SilentFailure(exitCodeOf[diagnosis.health]);
};

const isAboutConnection = (flag: string): boolean => !['write-out', 'hex', 'debug'].includes(flag);

const findingLines = ({ severity, kind, what, evidence, remedy }: Finding): readonly string[] => [
  '',
  `${severity.toUpperCase()}: ${what} [${kind}]`,
  ...evidence.map((line) => `  - ${line}`),
  ...remedy.map((line) => `  > ${line}`),
];

const diagnosisOutput = (hasSettings: boolean): Output<Diagnosis> => ({
  simple: ({ verdict, findings, facts, logged = [] }) => {
    const hasCommand = findings.some(({ remedy }) => remedy.some((line) => line.includes('quoratectl ')));
    const notes = [...logged, ...facts, ...(hasCommand && hasSettings ? [SAME_FLAGS] : [])];
    return [verdict, ...findings.flatMap(findingLines), ...(findings.length * notes.length > 0 ? [''] : []), ...notes];
  },
  json: (diagnosis) => ({ ...diagnosis, findings: diagnosis.findings.map((finding) => ({ ...finding })) }),
});

const SAME_FLAGS = 'run these quoratectl commands with the same connection flags as this one';
