/** A cluster in memory whose members can be stalled in several ways, with clients of every kind. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { NodePorts } from '../../../actors/shared/ports.js';
import { toCreate } from '../../../client/convert/requests.js';
import { openView } from '../../../client/index.js';
import { ANONYMOUS } from '../../../common/api/principal.js';
import { fromText, toText } from '../../../common/base/bytes.js';
import { limits } from '../../../common/limits.js';
import { openClusterClient } from '../../../server/cluster-client/cluster-client.js';
import { createHealth } from '../../../server/metrics/health.js';
import { RequestQueue } from '../../../common/overload/request-queue.js';
import { Replica } from '../../../replica/core/replica.js';
import { defaultSettings, type Member } from '../../../test-kit/testing/member.js';
import type { PeerHandlers } from '../../../transport/ports/peers.js';
import { replace } from '../../model/replace.js';
import { memoryDirectory } from '../../store/replica/replica-directory.js';
import { start } from '../requests/limits/limited-cluster.js';
import type { Response } from '../coordination/plain-client.js';

/** `entries`: appends do not arrive. `download`, `switch`: the two halves of installing a snapshot. */
export type Stall = 'apply' | 'flush' | 'entries' | 'download' | 'switch';

const KEY = 'config/x';
const ignore = (): void => undefined;

class Stalls {
  readonly #active = new Set<Stall>();
  #waiting: (() => void)[] = [];

  begin(stall: Stall): void {
    this.#active.add(stall);
  }

  end(stall: Stall): void {
    this.#active.delete(stall);
    for (const resume of this.#waiting.splice(0)) resume();
  }

  has(stall: Stall): boolean {
    return this.#active.has(stall);
  }

  async after<T>(stall: Stall, work: () => Promise<T>): Promise<T> {
    while (this.has(stall)) await new Promise<void>((resume) => this.#waiting.push(resume));
    return work();
  }
}

function stallablePorts({ kv, peers }: NodePorts, stalls: Stalls): Partial<NodePorts> {
  const filtered = (handlers: PeerHandlers): PeerHandlers => ({
    ...handlers,
    message: (message) => {
      if (message.type !== 'appendEntries' || !stalls.has('entries')) handlers.message(message);
    },
  });
  return {
    kv: replace(kv, {
      apply: (...entries) => stalls.after('apply', () => kv.apply(...entries)),
      flush: () => stalls.after('flush', () => kv.flush()),
      switchTo: (directory) => stalls.after('switch', () => kv.switchTo(directory)),
    }),
    peers: replace(peers, {
      open: (self, handlers) => peers.open(self, filtered(handlers)),
      pull: (...chunk) => stalls.after('download', () => peers.pull(...chunk)),
    }),
  };
}

/** With `hasSmallLimits`, a few writes make a hung flush stop its member, or make a follower need a snapshot. */
export async function stalledCluster(t: TestContext, { members = 3, hasSmallLimits = true, settings = {} } = {}) {
  const { unflushed_entries_max } = limits;
  if (hasSmallLimits) Object.assign(limits, { unflushed_entries_max: 10 });
  t.after(() => Object.assign(limits, { unflushed_entries_max }));
  const stalls = new Map<string, Stalls>();
  const lines: string[] = [];
  const started = await start(
    t,
    {},
    {
      members,
      settings: hasSmallLimits ? { log_entries_before_trim: 8, log_entries_kept: 2, ...settings } : settings,
      morePorts: (ports, name) => {
        const own = stalls.get(name) ?? new Stalls();
        stalls.set(name, own);
        return stallablePorts(ports, own);
      },
      logger: (name) => {
        const write = (text: string): void => {
          if (text.includes('watchers')) lines.push(`${name}: ${text}`);
        };
        return { info: write, warn: write, error: write };
      },
    },
  );
  const { cluster, run, client } = started;
  await run(client.text.put(KEY, '0'));
  let written = 0;
  /** Returns the last value. */
  const write = async (count = 1, pause_ms = 0): Promise<string> => {
    for (let i = 0; i < count; i++) {
      written++;
      await run(client.text.put(KEY, String(written)));
      await cluster.advance(pause_ms);
    }
    return String(written);
  };
  return {
    ...started,
    write,
    /** Writes without waiting for the result. */
    writeBlindly: () => void client.text.put(KEY, 'blind').catch(ignore),
    /** What the members have logged about sending watchers away and accepting them again. */
    lines,
    stallsOf: ({ name }: Member) => stalls.get(name) ?? assert.fail(name),
    behind: () => cluster.members.filter(({ node }) => node?.stats()?.behind).map(({ name }) => name),
    until: async (holds: () => boolean, within_ms: number) =>
      assert.ok(await cluster.until(holds, within_ms), `${String(holds)}\n${lines.join('\n')}`),
  };
}

export type Scene = Awaited<ReturnType<typeof stalledCluster>>;

export const watchersAt = ({ node }: Member): number => node?.stats()?.watchers ?? 0;

export function readiness({ run }: Scene, { node, name }: Member) {
  assert.ok(node);
  const connections = () => [{ link: 'control', connected: true } as const];
  const health = createHealth({ ...node, connections }, defaultSettings(name, []));
  return run(health.run('readyz', health.names('readyz')));
}

/** Sends plain JSON. Does not move the time. */
export function plainClient({ cluster }: Scene, name: string) {
  const { link, clock } = cluster.connect(name);
  const send = async (endpoint: string, body: object): Promise<Response> => {
    const message = await link.request(`quorate.${endpoint}`, fromText(JSON.stringify(body)), new Map(), 60_000);
    return JSON.parse(toText(message.body) ?? '') as Response;
  };
  return { send, pause: () => new Promise<void>((resolve) => clock.setTimeout(resolve, 250)) };
}

/** Each of these adds a follower of the key, and returns a function for the values that it has seen. */
type Seen = () => readonly string[];

async function view({ open, run }: Scene): Promise<Seen> {
  const opened = await run(openView(await open(), 'config/'));
  return () => [opened.stale ? 'stale' : String(opened.get(KEY))];
}

/** The loop of docs/other-languages.md. */
function loop(scene: Scene, name: string): Seen {
  const { send, pause } = plainClient(scene, name);
  const values: string[] = [];
  const follow = async (): Promise<void> => {
    let cursor = '';
    while (!scene.cluster.isClosed) {
      const response = await send('watch.history', { key: KEY, cursor, wait_ms: 50_000 }).catch(ignore);
      if (response?.error?.retry === false) values.push(response.error.message);
      if (response === undefined || response.error !== undefined) {
        await pause();
        continue;
      }
      cursor = response.cursor;
      values.push(...response.events.map(({ kv }) => kv.value));
    }
  };
  void follow();
  return () => values;
}

function recorder() {
  const values: string[] = [];
  const listener: Parameters<Replica['watch']>[1] = {
    created: ignore,
    fragment: ignore,
    dropFragments: ignore,
    progress: ignore,
    events: (_header, _revision, events) => values.push(...events.map(({ event }) => toText(event.kv.value) ?? '')),
    ended: ({ error }) => values.push(error.message),
  };
  return { listener, seen: () => values };
}

/** A watcher of the etcd API of that member. */
export async function etcdWatcher({ cluster, run }: Scene, { name, node }: Member, by = ANONYMOUS): Promise<Seen> {
  assert.ok(node);
  const { link, clock } = cluster.connect(`etcd-${name}-${cluster.now_ms}`);
  const api = await run(openClusterClient(link, 'quorate', { name, node: node.own }, clock));
  const { listener, seen } = recorder();
  api.watch(toCreate(KEY, {}), by, listener);
  return seen;
}

async function replicaWatcher({ cluster, run, until }: Scene, name: string): Promise<Seen> {
  const { link, clock } = cluster.connect(name);
  const prefixes = [fromText('config/')];
  const store = await memoryDirectory().open({ prefixes });
  const logger = { info: ignore, warn: ignore, error: ignore };
  const settings = { name, cluster_name: 'quorate', prefixes, stale_reads_ms: 0, afresh: '', logger };
  const replica = await run(Replica.start({ ...settings, link, clock, store, queue: new RequestQueue(clock) }));
  await until(() => replica.status().state === 'following', 10_000);
  const { listener, seen } = recorder();
  replica.watch(toCreate(KEY, {}), listener);
  return seen;
}

/** Adds followers of each kind until one of that kind is at `member`. */
export async function followersAt(scene: Scene, member: Member): Promise<ReadonlyMap<string, Seen>> {
  const kinds: Record<string, (name: string) => Seen | Promise<Seen>> = {
    view: () => view(scene),
    loop: (name) => loop(scene, name),
    replica: (name) => replicaWatcher(scene, name),
    etcd: () => etcdWatcher(scene, member),
  };
  const followers = new Map<string, Seen>();
  for (const [kind, add] of Object.entries(kinds)) {
    const before = watchersAt(member);
    while (watchersAt(member) === before) {
      assert.ok(followers.size < 40, `no ${kind} goes to ${member.name}`);
      const name = `${kind}${followers.size}`;
      followers.set(name, await add(name));
      await scene.cluster.advance(200);
    }
  }
  return followers;
}
