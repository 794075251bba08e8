/** The store's three members, started, joined and removed in the steps that kubeadm takes. */
import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { Endpoint } from './endpoint.js';
import { commandOf, folderOf } from './kubeadm.js';
import type { Host } from './kubeadm.js';
import { release, start, stop, until } from './processes.js';
import type { Meter } from './processes.js';

interface Listed {
  readonly ID: string;
  readonly name?: string;
  readonly peerURLs: readonly string[];
  readonly isLearner?: boolean;
}

interface Status {
  readonly header: { readonly member_id: string; readonly revision: string };
  readonly leader?: string;
  readonly raftTerm: string;
  readonly version: string;
}

export class Member {
  readonly endpoint: Endpoint;
  private readonly folder: string;
  private readonly peerUrl: string;
  private readonly probeUrl: string;
  private joinFlags = {};
  private child: ChildProcess | undefined;

  constructor(
    private readonly directory: string,
    readonly host: Host,
    private readonly meter: Meter,
    authority: Host,
  ) {
    this.folder = folderOf(directory, host);
    const read = (name: string) => readFileSync(join(folderOf(directory, authority), 'pki', 'etcd', name));
    const credentials = {
      ca: read('ca.crt'),
      cert: read('healthcheck-client.crt'),
      key: read('healthcheck-client.key'),
    };
    this.endpoint = new Endpoint(`https://${host.address}:2379`, credentials);
    this.peerUrl = `https://${host.address}:2380`;
    this.probeUrl = `http://${this.loopback(2381)}`;
  }

  call<T>(path: string, body: object = {}): Promise<T> {
    return this.endpoint.call('POST', `/v3/${path}`, body);
  }

  status(): Promise<Status> {
    return this.call('maintenance/status');
  }

  async list(): Promise<readonly Listed[]> {
    return (await this.call<{ members: Listed[] }>('cluster/member/list', { linearizable: true })).members;
  }

  /** With the same command as last time, as a kubelet would. */
  start(): void {
    const command = commandOf(this.folder, 'etcd', this.joinFlags);
    const moved = command.map((word) => word.replace(/127\.0\.0\.1:(\d+)/, (_, port) => this.loopback(Number(port))));
    this.child = start(this.directory, this.host.name, moved);
    this.meter.add(this.child);
  }

  /** The probes of the static pod. */
  async ready(): Promise<void> {
    for (const path of ['/readyz', '/livez']) {
      await until(`${this.host.name} passes ${path}`, async () => (await fetch(this.probeUrl + path)).ok);
    }
  }

  async stop(signal: NodeJS.Signals): Promise<void> {
    if (this.child !== undefined) await stop(this.child, signal);
  }

  /** `kubeadm join`, which also repeats each call until it is accepted. */
  async join(through: Member): Promise<void> {
    const isOwn = (each: Listed) => each.peerURLs.includes(this.peerUrl);
    const { members } = await until(`${this.host.name} is added`, () =>
      through.call<{ members: Listed[] }>('cluster/member/add', { peerURLs: [this.peerUrl], isLearner: true }),
    );
    const cluster = members.map((each) => `${isOwn(each) ? this.host.name : each.name}=${each.peerURLs[0]}`);
    this.joinFlags = { 'initial-cluster': cluster.join(','), 'initial-cluster-state': 'existing' };
    this.start();
    const learner = await until(`${this.host.name} has started`, async () => {
      const own = (await through.list()).find(isOwn);
      return own?.name === this.host.name && own;
    });
    assert.equal(learner.isLearner, true, 'a learner stays one until it is promoted');
    await until(`${this.host.name} is promoted`, () => through.call('cluster/member/promote', { ID: learner.ID }));
    await this.ready();
  }

  /** `kubeadm reset`: the member is removed while it runs. */
  async reset(through: Member): Promise<void> {
    const ID = (await this.status()).header.member_id;
    if (this.child !== undefined) release(this.child);
    await until(`${this.host.name} is removed`, async () => {
      if ((await through.list()).every((each) => each.ID !== ID)) return true;
      return through.call('cluster/member/remove', { ID });
    });
    await this.stop('SIGTERM');
    rmSync(join(this.folder, 'data'), { recursive: true });
  }

  /** The hosts share one 127.0.0.1, so each has ports of its own there. */
  private loopback(port: number): string {
    return `127.0.0.1:${port + 10_000 * Number(this.host.address.at(-1))}`;
  }
}

export function leaderOf(members: readonly Member[]): Promise<Member> {
  return until('a member leads', async () => {
    const statuses = await Promise.all(members.map((each) => each.status()));
    return members[statuses.findIndex((each) => each.leader === each.header.member_id)] ?? false;
  });
}
