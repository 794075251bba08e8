/** Lists the same Events again and again. They have no cache, so the API server reads them with `RangeStream`. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Endpoint } from './endpoint.js';
import { total } from './metrics.js';
import { versionsOf } from './watch.js';
import type { List, Resource } from './watch.js';

interface Page extends List {
  readonly metadata: List['metadata'] & { readonly continue?: string; readonly remainingItemCount?: number };
}

const namespace = 'listed';
const path = `/api/v1/namespaces/${namespace}/events`;
/** Together they fill three messages of the stream, and a page fills two. */
const event_count = 100;
const event_bytes = 30_000;
const page_items = 45;

export class Lister {
  private readonly created: Resource[] = [];
  private isStopped = false;
  private running: Promise<void> | undefined;

  constructor(private readonly api: Endpoint) {}

  /** A wrong list ends the run. */
  async start(): Promise<void> {
    await this.api.call('POST', '/api/v1/namespaces', { metadata: { name: namespace } });
    for (let number = 0; number < event_count; number++) {
      const metadata = { name: `event-${number}` };
      const event = { metadata, involvedObject: { namespace }, message: 'x'.repeat(event_bytes) };
      this.created.push(await this.api.call<Resource>('POST', path, event));
    }
    this.running = this.listUntilStopped();
  }

  /** Stops listing. The lists and a new watch must then succeed, and they must have been streamed. */
  async verify(): Promise<void> {
    this.isStopped = true;
    await this.running;
    await this.list();
    const watched: Resource[] = [];
    for await (const { object } of this.api.lines<{ object: Resource }>(`${path}?watch=1&timeoutSeconds=60`)) {
      if (watched.push(object) === event_count) break;
    }
    this.assertWhole(watched);
    const metrics = await this.api.read('/metrics');
    const events = 'resource="events",streamed=';
    assert.ok(total(metrics, 'apiserver_storage_list_duration_seconds_count', `${events}"true"`) > 0, 'lists stream');
    assert.equal(total(metrics, 'apiserver_storage_list_duration_seconds_count', `${events}"false"`), 0, 'all of them');
  }

  private async listUntilStopped(): Promise<void> {
    while (!this.isStopped) {
      await this.list().catch((error: unknown) => {
        // A request may fail while a member is down.
        if (error instanceof assert.AssertionError) throw error;
      });
      await sleep(2_000);
    }
  }

  private async list(): Promise<void> {
    this.assertWhole((await this.api.call<List>('GET', path)).items);
    const items: Resource[] = [];
    let next: string | undefined = '';
    while (next !== undefined) {
      const page: Page = await this.api.call('GET', `${path}?limit=${page_items}&continue=${encodeURIComponent(next)}`);
      items.push(...page.items);
      assert.equal(page.metadata.remainingItemCount ?? 0, event_count - items.length, 'the Events after a page');
      next = page.metadata.continue;
    }
    this.assertWhole(items);
  }

  private assertWhole(items: readonly Resource[]): void {
    assert.equal(items.length, event_count);
    assert.deepEqual(versionsOf(items), versionsOf(this.created));
  }
}
