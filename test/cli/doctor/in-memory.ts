/** The doctor and quoratectl at a cluster in memory, in that cluster's time. */
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import type { TestContext } from 'node:test';
import type { Connection } from '../../../cli/quoratectl/cluster/connect.js';
import { runCommandLine } from '../../../cli/quoratectl/run.js';
import { createClient, openConnection } from '../../../client/client.js';
import type { ConnectOptions } from '../../../client/types.js';
import { diagnose } from '../../../doctor/rules/diagnose.js';
import type { Finding } from '../../../doctor/rules/examination.js';
import { examine, type ExamineOptions } from '../../../doctor/examine.js';
import {
  type MemoryCluster,
  type MemoryClusterOptions,
  startMemoryCluster,
} from '../../../test-kit/testing/memory-cluster.js';
import type { ClientLink } from '../../../transport/ports/link.js';
import { only } from '../../model/replace.js';
import { scriptedTerminal } from '../quoratectl/scripted-terminal.js';

/** The times of `quoratectl doctor`. */
const TARGET = { cluster: 'quorate', servers: 'nats://127.0.0.1', timeout_ms: 2_000, busy_ms: 8_000 };

/** Several doctors may attend one cluster, and each host needs a name of its own. */
let hosts = 0;

export const textOf = ({ what, evidence, remedy }: Finding): string => [what, ...evidence, ...remedy].join(' | ');

export async function patient(t: TestContext, options: Partial<MemoryClusterOptions> = {}) {
  const cluster = await startMemoryCluster({ members: 1, seed: 1, ...options });
  t.after(() => cluster.close());
  return doctorAt(cluster);
}

/** `usually` is the `through` of every diagnosis that names none. */
export async function doctorAt(cluster: MemoryCluster, usually = (link: ClientLink) => link) {
  const connect = () => cluster.connect(`host${hosts++}`);

  /** Moves the time until the work is done. */
  const run = async <T>(work: Promise<T>): Promise<T> => {
    let isOver = false;
    void Promise.allSettled([work]).then(() => (isOver = true));
    assert.ok(await cluster.until(() => isOver, 120_000));
    return work;
  };

  const open = async (more: ConnectOptions = {}) => {
    const { link, clock, random } = connect();
    return createClient(await run(openConnection({ clock, random, ...more }, () => Promise.resolve(link))));
  };

  /** `through` may put something between the doctor and the members. */
  const diagnosis = async (more: Partial<ExamineOptions> = {}, through = usually) => {
    const { link, clock } = connect();
    return diagnose(await run(examine(through(link), { ...TARGET, ...more }, clock)));
  };

  /** The first finding, which must be of this kind, and have this text. */
  const finds = async (kind: string, text: RegExp, more: Partial<ExamineOptions> = {}): Promise<Finding> => {
    const { findings, verdict } = await diagnosis(more);
    const [first] = findings;
    assert.equal(first?.kind, kind, verdict);
    assert.match(textOf(first), text);
    return first;
  };

  /** Runs the first command of a remedy that changes anything, as it is printed, with `values` for its placeholders. */
  const follow = async ({ remedy }: Finding, values: Readonly<Record<string, string>> = {}): Promise<void> => {
    const [, command = ''] = /`quoratectl (?!usage|top)([^`]+)`/.exec(remedy.join('|')) ?? [];
    const words = command.split(' ').map((word) => values[word] ?? word);
    const connection = only<Connection>({ ...(await open()), absence: undefined });
    const terminal = scriptedTerminal();
    const events = new EventEmitter();
    const asked = once(events, 'connect');
    const connect = (): Promise<Connection> => {
      events.emit('connect');
      return Promise.resolve(connection);
    };
    const running = runCommandLine(words, { terminal, environment: {}, connect });
    // The cluster's time would race on while the command loads its modules.
    await Promise.race([asked, running]);
    assert.equal(await run(running), 0, terminal.stderr());
  };

  const client = await open();
  /** The doctor finds nothing, and a put agrees. */
  const isWell = async (key = 'well'): Promise<void> => {
    const { findings } = await diagnosis();
    assert.deepEqual(findings.map(textOf), []);
    await run(client.kv.put(key, 'again'));
  };

  return { cluster, client, run, open, diagnosis, finds, follow, isWell };
}
