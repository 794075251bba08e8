/** Creates objects at a fixed rate, whether or not earlier ones were answered, and checks that none is lost. */
import assert from 'node:assert/strict';
import type { Endpoint } from './endpoint.js';
import type { Member } from './members.js';
import { until } from './processes.js';
import { follow, versionsOf } from './watch.js';
import type { List, Resource } from './watch.js';

interface Write {
  readonly sent_ms: number;
  readonly answered_ms: number;
  /** Missing if the write failed: it may then have been applied or not. */
  readonly created: Resource | undefined;
}

const interval_ms = 100;
const namespace = 'written';

export class Writer {
  readonly writes: Write[] = [];
  private readonly watched: Resource[] = [];
  private readonly path: string;
  private sent = 0;
  private timer: NodeJS.Timeout | undefined;

  constructor(
    private readonly api: Endpoint,
    private readonly kind: 'configmaps' | 'events',
  ) {
    this.path = `/api/v1/namespaces/${namespace}/${kind}`;
  }

  static async prepare(api: Endpoint): Promise<void> {
    await api.call('POST', '/api/v1/namespaces', { metadata: { name: namespace } });
    await until('the namespace is set up', () =>
      api.read(`/api/v1/namespaces/${namespace}/configmaps/kube-root-ca.crt`),
    );
  }

  async start(): Promise<void> {
    this.watched.push(...(await this.api.call<List>('GET', this.path)).items);
    await follow(this.api, this.path, (_, resource) => this.watched.push(resource));
    this.timer = setInterval(() => void this.write(), interval_ms);
  }

  /** Stops writing. Each acknowledged object must then be in the list, in the watch, and at every member. */
  async verify(members: readonly Member[]): Promise<void> {
    clearInterval(this.timer);
    await until('all writes are answered', () => this.writes.length === this.sent);
    const listed = versionsOf((await this.api.call<List>('GET', this.path)).items);
    for (const [name, version] of versionsOf(this.writes.flatMap(({ created }) => created ?? []))) {
      assert.equal(listed.get(name), version, `the acknowledged version of ${this.kind}/${name}`);
    }
    await until(`the watch has all ${listed.size} ${this.kind}`, () => this.watched.length >= listed.size);
    assert.equal(this.watched.length, listed.size, `the watch delivers each of the ${this.kind} once`);
    assert.deepEqual(versionsOf(this.watched), listed);

    const prefix = `/registry/${this.kind}/${namespace}`;
    const range = { key: btoa(`${prefix}/`), range_end: btoa(`${prefix}0`), keys_only: true };
    for (const member of members) {
      const { kvs } = await member.call<{ kvs: { key: string; mod_revision: string }[] }>('kv/range', range);
      assert.deepEqual(new Map(kvs.map((kv) => [atob(kv.key).slice(prefix.length + 1), kv.mod_revision])), listed);
    }
  }

  private async write(): Promise<void> {
    const metadata = { name: `object-${this.sent++}` };
    const text = 'x'.repeat(500);
    const rest = this.kind === 'events' ? { involvedObject: { namespace }, message: text } : { data: { text } };
    const sent_ms = performance.now();
    const created = await this.api.call<Resource>('POST', this.path, { metadata, ...rest }).catch(() => undefined);
    this.writes.push({ sent_ms, answered_ms: performance.now(), created });
  }
}
