/** A `quorate replica` process, which is asked through etcd's JSON API. */
import assert from 'node:assert/strict';
import { program } from '../../../cli/up/node-process.js';
import { type Ending, type Logged, TestNode } from '../../support/node.js';
import { until } from '../../support/until.js';

interface Answer {
  readonly message?: string;
  readonly kvs?: readonly { readonly value?: string }[];
  readonly count?: string;
}

export class ReplicaProcess {
  #process: TestNode | undefined;
  #taken = 0;

  constructor(
    readonly url: string,
    readonly directory: string,
    private readonly flags: readonly string[],
    private readonly runtimeFlags: readonly string[] = [],
  ) {}

  launch(...more: string[]): void {
    const flags = [`--data-dir=${this.directory}`, `--listen-client-urls=${this.url}`, ...this.flags, ...more];
    const command = [process.execPath, ...this.runtimeFlags, program, 'replica', ...flags];
    this.#process = new TestNode('the replica', command, { wholeEnv: {} });
    this.#taken = 0;
  }

  start(...more: string[]): Promise<void> {
    this.launch(...more);
    return this.#started.ready();
  }

  async kill(signal?: NodeJS.Signals): Promise<void> {
    await this.#process?.kill(signal);
  }

  /** Since the last launch, or since it was last taken. */
  get output(): string {
    return this.#process?.output.slice(this.#taken) ?? '';
  }

  takeOutput(): string {
    const { output } = this;
    this.#taken += output.length;
    return output;
  }

  get hasEnded(): boolean {
    return this.#process === undefined || (this.#process.hasEnded && this.#process.child.stderr.closed);
  }

  get pid(): number | undefined {
    return this.#process?.child.pid;
  }

  get ending(): Promise<Ending> {
    return this.#started.ending;
  }

  get #started(): TestNode {
    return this.#process ?? assert.fail('the replica was never started');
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

  logged(wanted: Logged): Promise<void> {
    return this.#started.logged(wanted);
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
