/**
 * Records every change of the store with a watcher of all keys, because compactions leave no history to read at the
 * end. The checks do not trust it: they compare it with the callers' answers, and with the last read.
 */
import type { Client, KeyValue, Watcher, WatchEvent } from '../../../client/index.js';
import type { ModelKv } from '../../simulation/checks/model.js';
import { until } from '../../support/until.js';
import { insist } from './patience.js';
import { type Change, now_ms, type RoundRecord, type Snapshot } from './record.js';

const decoder = new TextDecoder();

export const modelKv = (kv: Omit<KeyValue, 'lease'>): ModelKv => ({
  key: decoder.decode(kv.key),
  value: decoder.decode(kv.value),
  create: kv.createRevision,
  mod: kv.modRevision,
  version: kv.version,
});

export function changeOf(type: WatchEvent['type'], kv: ModelKv): Change {
  return { revision: kv.mod, key: kv.key, kv: type === 'put' ? kv : null, seen_ms: now_ms() };
}

/** Revision 0 is the latest. */
export async function readAll(client: Client, revision = 0): Promise<Snapshot> {
  const { header, kvs } = await insist(() => client.kv.get('\0', { fromKey: true, revision }));
  return { revision: revision || header.revision, kvs: kvs.map(modelKv) };
}

export class Ledger {
  readonly #watcher: Watcher;
  #error: Error | undefined;

  /** `record.first` must be set. */
  constructor(
    private readonly client: Client,
    private readonly record: RoundRecord,
  ) {
    this.#watcher = client.watch('\0', { fromKey: true, startRevision: record.first.revision + 1 });
    this.#watcher.on('response', ({ events }) => {
      for (const { type, kv } of events) record.changes.push(changeOf(type, modelKv(kv)));
    });
    this.#watcher.on('error', (error) => {
      this.#error = error;
    });
  }

  /** The last one that is recorded. A compaction must not go beyond it. */
  get revision(): number {
    return this.record.changes.at(-1)?.revision ?? this.record.first.revision;
  }

  /** Records the end: all keys, the changes up to there, and the members' hashes. */
  async close(members: readonly string[]): Promise<void> {
    const last = await readAll(this.client);
    await until(`the watcher of all keys has revision ${last.revision}`, () => {
      if (this.#error !== undefined) throw new Error('the watcher of all keys has ended', { cause: this.#error });
      return this.revision >= last.revision;
    });
    await this.#watcher.cancel();
    this.record.last = last;
    for (const member of members) this.record.hashes.push({ member, hash: await this.#hash(member, last.revision) });
  }

  async #hash(member: string, revision: number): Promise<string> {
    // A linearizable read by name answers when the member has applied all that was acknowledged before.
    await insist(() => this.client.kv.get('x', { member }));
    const { hash, hashRevision } = await insist(() => this.client.maintenance.hashKv(member, revision));
    return `${hash}@${hashRevision}`;
  }
}
