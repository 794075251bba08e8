/** A `quorate replica` process, which is asked through etcd's JSON API. */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { program } from '../../../cli/up/node-process.js';
import { hasEnded } from '../../../server/process/process-control.js';
import { endWithThisProcess } from '../support/processes.js';
import { until } from '../../support/until.js';

interface Answer {
  readonly message?: string;
  readonly kvs?: readonly { readonly value?: string }[];
  readonly count?: string;
}

export class ReplicaProcess {
  /** Since the last launch. */
  output = '';
  child?: ChildProcess;

  constructor(
    readonly url: string,
    readonly directory: string,
    private readonly flags: readonly string[],
    private readonly runtimeFlags: readonly string[],
  ) {}

  launch(...more: string[]): void {
    const flags = [`--data-dir=${this.directory}`, `--listen-client-urls=${this.url}`, ...this.flags, ...more];
    const child = spawn(process.execPath, [...this.runtimeFlags, program, 'replica', ...flags], { env: {} });
    this.child = endWithThisProcess(child);
    this.output = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (this.output += String(text)));
  }

  async start(...more: string[]): Promise<void> {
    this.launch(...more);
    await this.until('it is ready', () => /^ready: /m.test(this.output) || this.hasEnded);
    assert.ok(!this.hasEnded, this.output);
  }

  async kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    if (this.child?.kill(signal)) await once(this.child, 'close');
  }

  get hasEnded(): boolean {
    return this.child === undefined || (hasEnded(this.child) && this.child.stderr?.closed === true);
  }

  /** A condition that throws does not hold yet. */
  async until(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
    let outcome: unknown;
    const holds = async () => {
      outcome = await Promise.resolve(condition()).catch(String);
      return outcome === true;
    };
    await until(what, holds, { every_ms: 50, details: () => `${String(outcome)}\n${this.output}` });
  }

  logged(wanted: RegExp): Promise<void> {
    return this.until(`it logs ${wanted}`, () => wanted.test(this.output));
  }

  /** Resolves when a linearizable read gives this value. */
  follows(key: string, value: string): Promise<void> {
    return this.until(`${key} is ${value}`, async () => {
      return (await this.get(key, { serializable: true })) === value && (await this.get(key)) === value;
    });
  }

  async get(key: string, options = {}): Promise<string | undefined> {
    const { kvs: [found] = [] } = await this.#call('range', { key: btoa(key), ...options });
    return found && atob(found.value ?? '');
  }

  /** Counts the keys below `folder/` in its own copy. */
  async count(folder: string): Promise<number> {
    const range = { key: btoa(`${folder}/`), range_end: btoa(`${folder}0`) };
    return Number((await this.#call('range', { ...range, serializable: true, count_only: true })).count ?? 0);
  }

  async put(key: string, value: string): Promise<void> {
    await this.#call('put', { key: btoa(key), value: btoa(value) });
  }

  async #call(method: string, request: object): Promise<Answer> {
    const response = await fetch(`${this.url}/v3/kv/${method}`, { method: 'POST', body: JSON.stringify(request) });
    const answer = (await response.json()) as Answer;
    if (!response.ok) throw new Error(answer.message);
    return answer;
  }
}
