/** `quorate up` as a child of a test, with the lines that it prints. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { connect as dial, type NatsConnection } from 'nats';
import { listProcesses } from '../process/support/processes.js';
import { Program, quoratePath } from '../support/programs.js';

export class Up extends Program {
  /** The lines of stdout, each after `out`, and then those of stderr, each after `err`. */
  get marked(): readonly string[] {
    const out = this.lines('stdout').map((line) => `out ${line}`);
    const err = this.lines('stderr').map((line) => `err ${line}`);
    return [...out, ...err];
  }

  /** Resolves with the last of so many marked lines, of those printed already or to come, that fit. */
  line(wanted: RegExp, count = 1): Promise<string> {
    return this.until(`quorate up prints ${wanted}`, () => this.marked.filter((line) => wanted.test(line))[count - 1]);
  }
}

export const startUp = (...flags: readonly string[]): Up => new Up(process.execPath, [quoratePath, 'up', ...flags]);

export async function ending({ child }: Up): Promise<{ readonly code: number | null; readonly signal: string | null }> {
  return new Promise((resolve) => child.once('exit', (code, signal) => resolve({ code, signal })));
}

/** The process that has this in its command line. */
export function processWith(text: string): number {
  const found = listProcesses().find(({ command }) => command.includes(text));
  assert.ok(found !== undefined, `no process has ${text}`);
  return found.pid;
}

export async function guestAt(t: TestContext, server = ''): Promise<NatsConnection> {
  const nats = await dial({ servers: server, reconnect: false });
  t.after(() => nats.close());
  return nats;
}

/** The errors and the messages that the subscriptions get. */
export async function listen(
  nats: NatsConnection,
  subjects: readonly string[],
  queue = '',
): Promise<readonly string[]> {
  const heard: string[] = [];
  for (const subject of subjects)
    nats.subscribe(subject, { queue, callback: (error, message) => void heard.push(error?.code ?? message.subject) });
  await Promise.race([nats.flush(), nats.closed().then(() => assert.fail('disconnected'))]);
  return heard;
}
