/** A client of the chart's Service that keeps putting keys, with the default timeout and no retries of its own. */
import assert from 'node:assert/strict';
import { connect } from '../../../client/index.js';
import type { Client } from '../../../client/index.js';
import { errorText } from '../../../server/errors/error-text.js';
import { report, until } from '../../kubernetes/processes.js';
import { kubectl } from './commands.js';

const interval_ms = 50;
const prefix = 'written/';

export class Writer {
  private readonly keys: string[] = [];

  private constructor(public client: Client) {}

  static async connect(): Promise<Writer> {
    return new Writer(await connectToService());
  }

  /** For a new installation. */
  async reconnect(): Promise<void> {
    await this.client.close();
    this.client = await connectToService();
  }

  /** No put may fail while `change` runs, and none may be missing afterwards. */
  async during(what: string, change: () => Promise<void>): Promise<void> {
    const failures: string[] = [];
    const put = async (): Promise<number> => {
      const key = prefix + String(this.keys.length).padStart(6, '0');
      const sent_ms = performance.now();
      this.keys.push(key);
      await this.client.text
        .put(key, key)
        .catch((error) => failures.push(`${new Date().toISOString()} ${errorText(error)}`));
      return performance.now() - sent_ms;
    };
    const puts: Promise<number>[] = [];
    const timer = setInterval(() => puts.push(put()), interval_ms);
    await change().finally(() => clearInterval(timer));
    const longest_ms = Math.round(Math.max(...(await Promise.all(puts))));
    assert.ok(
      failures.length === 0,
      `${what}: ${failures.length} puts failed, from ${failures[0]} to ${failures.at(-1)}`,
    );
    await this.verify();
    report(`${what}: none of ${puts.length} puts failed, and the longest took ${longest_ms} ms`);
  }

  /** Each member must have every key, written once. */
  async verify(): Promise<void> {
    for (const { name } of (await this.client.cluster.memberList()).members) {
      const { entries } = await this.client.text.list(prefix, { member: name });
      const found = entries.map(({ value, version }) => `${value} ${version}`);
      assert.deepEqual(
        found,
        this.keys.map((key) => `${key} 1`),
      );
    }
  }
}

async function connectToService(): Promise<Client> {
  const entry = async (key: string) =>
    atob(await kubectl('get', 'secret/quorate-client', `--output=jsonpath={.data.${key}}`));
  const login = { user: 'app', password: await entry('nats-password'), inboxPrefix: '_INBOX.app' };
  const tls = { ca: await entry('ca\\.crt') };
  return until('the Service takes a client', () => connect({ servers: 'tls://quorate-client:4222', tls, ...login }));
}
