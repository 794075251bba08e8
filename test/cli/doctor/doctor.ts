/** Runs quoratectl in this process against a real cluster, and waits for the doctor's findings. */
import assert from 'node:assert/strict';
import { pause } from '../../../server/process/clock.js';
import { runCommandLine } from '../../../cli/quoratectl/run.js';
import { connectCluster } from '../../../cli/quoratectl/cluster/connect.js';
import type { Diagnosis, Finding } from '../../../doctor/rules/examination.js';
import type { CtlResult } from '../quoratectl/fake-cluster.js';
import { scriptedTerminal } from '../quoratectl/scripted-terminal.js';
import type { TestCluster } from '../../process/support/cluster.js';

const ATTEMPTS_MAX = 150;
/** A busy machine really causes these. */
const OF_LOAD = ['busy-client', 'late-event-loop', 'slow-disk', 'slow-link', 'far-nats-server', 'leader-changes'];

export const kindsOf = ({ findings }: Diagnosis): string[] =>
  findings.map(({ kind }) => kind).filter((kind) => !OF_LOAD.includes(kind));

/** `flags` are given with each command. */
export function doctorOf({ servers, clusterName }: Pick<TestCluster, 'servers' | 'clusterName'>, ...flags: string[]) {
  const ctl = async (...words: readonly string[]): Promise<CtlResult> => {
    const terminal = scriptedTerminal(undefined);
    const all = ['--servers', servers.join(','), '--cluster-name', clusterName, ...flags, ...words];
    const code = await runCommandLine(all, { terminal, environment: {}, connect: connectCluster });
    return { stdout: terminal.stdout().toString(), stderr: terminal.stderr(), code };
  };
  const diagnosis = async (): Promise<Diagnosis> => {
    const { stdout, stderr, code } = await ctl('doctor', '-w', 'json');
    assert.equal(stderr, '');
    const found = JSON.parse(stdout) as Diagnosis;
    assert.equal(code, ['healthy', 'warning', 'down'].indexOf(found.health));
    return found;
  };
  const until = async (holds: (found: Diagnosis) => boolean, wanted: string): Promise<Diagnosis> => {
    for (let attempt = 1; ; attempt++) {
      const found = await diagnosis();
      if (holds(found)) return found;
      assert.ok(attempt < ATTEMPTS_MAX, `${wanted} was awaited: ${JSON.stringify(found)}`);
      await pause(200);
    }
  };
  return {
    ctl,
    diagnosis,
    until,
    /** Resolves with a finding of this kind, once there is one whose texts match. */
    finds: async (kind: string, text: RegExp): Promise<Finding> => {
      const fits = (each: Finding): boolean =>
        each.kind === kind && text.test([each.what, ...each.evidence, ...each.remedy].join(' | '));
      const { findings } = await until((found) => found.findings.some(fits), `${kind} with ${text.source}`);
      return findings.find(fits) as Finding;
    },
    /** Resolves when the cluster serves, and none of these kinds is found. */
    clears: (...kinds: readonly string[]): Promise<Diagnosis> =>
      until(
        ({ health, findings }) => health !== 'down' && !findings.some(({ kind }) => kinds.includes(kind)),
        `the end of ${kinds.join(', ')}`,
      ),
    /** Runs the first command of a remedy as it is printed. */
    follow: async ({ remedy }: Finding): Promise<CtlResult> => {
      const [, command = ''] = /`quoratectl ([^`]+)`/.exec(remedy.join('|')) ?? [];
      const result = await ctl(...command.split(' '));
      assert.doesNotMatch(result.stderr, /Error/);
      return result;
    },
  };
}
