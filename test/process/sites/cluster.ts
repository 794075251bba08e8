/** Quorate or etcd with one member at each site. It is called through the etcd API. */
import { Client, credentials } from '@grpc/grpc-js';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { findNatsServer } from '../../../server/nats-server/program.js';
import type { Message } from '../../../transport/etcd-api/schema.js';
import { CHANNEL_OPTIONS, methodOf } from '../support/grpc.js';
import { until } from '../../support/until.js';
import { hostOf, type SiteNetwork, sitesUpTo } from './network.js';

/** Quorate has a NATS server at each site: an external one, or the node's own. */
export const layouts = ['etcd', 'external', 'own'] as const;
export type Layout = (typeof layouts)[number];

interface Status {
  readonly header: { readonly member_id: string; readonly revision: string };
  readonly leader: string;
  readonly raftTerm: string;
}

const CLIENT_PORT = 2379;
const CALL_MS_MAX = 30_000;
const WAIT_MS_MAX = 60_000;
const POLL_MS = 100;

const quorate = fileURLToPath(new URL('../../../../deploy/bin/quorate', import.meta.url));
const relay = fileURLToPath(new URL('relay.js', import.meta.url));
const peerUrl = (site: number): string => `http://${hostOf(site)}:2380`;
export const natsUrl = (site: number): string => `nats://${hostOf(site)}:4222`;
export const clientAddress = (site: number): string => `${hostOf(site)}:${CLIENT_PORT}`;

const peerFlags = (site: number, members: readonly number[]): string[] => [
  `--listen-peer-urls=${peerUrl(site)}`,
  `--initial-advertise-peer-urls=${peerUrl(site)}`,
  `--initial-cluster=${members.map((each) => `n${each}=${peerUrl(each)}`).join()}`,
];

export class SiteCluster {
  readonly #clients = new Map<number, Client>();
  readonly #natsServer = findNatsServer().path;

  constructor(
    private readonly network: SiteNetwork,
    private readonly layout: Layout,
    /** Those of the first members. */
    readonly sites: readonly number[],
    private readonly quorateFlags: readonly string[],
  ) {}

  /** Resolves when every member knows a leader. */
  async start(): Promise<void> {
    for (const site of this.sites) this.#startSite(site);
    for (const site of this.sites) await this.#until(site, 'has a leader', ({ leader }) => leader !== '0');
  }

  /** Starts one more member, at the next site, and resolves when it has all that was written before. */
  async join(wait_ms_max: number): Promise<void> {
    const site = this.sites.length + 1;
    const learner = { peerURLs: [peerUrl(site)], isLearner: true };
    if (this.layout === 'etcd') await this.#call(1, 'Cluster', 'MemberAdd', learner);
    this.#startSite(site);
    await this.caughtUp([site], wait_ms_max);
  }

  async caughtUp(sites = this.sites, wait_ms_max = WAIT_MS_MAX): Promise<void> {
    const revision = Math.max(...(await this.#statuses()).map(({ header }) => Number(header.revision)));
    for (const site of sites)
      await this.#until(site, 'has caught up', ({ header }) => Number(header.revision) >= revision, wait_ms_max);
  }

  async siteOf(role: 'leader' | 'follower'): Promise<number> {
    const { leader } = await this.#until(1, 'has a leader', (status) => status.leader !== '0');
    const ids = (await this.#statuses()).map(({ header }) => header.member_id);
    return 1 + ids.findIndex((id) => (role === 'leader' ? id === leader : id !== leader));
  }

  async term(): Promise<number> {
    return Math.max(...(await this.#statuses()).map(({ raftTerm }) => Number(raftTerm)));
  }

  put(site: number, key: string, value: Uint8Array): Promise<unknown> {
    return this.#call(site, 'KV', 'Put', { key: Buffer.from(key), value });
  }

  close(): void {
    for (const client of this.#clients.values()) client.close();
  }

  #statuses(): Promise<Status[]> {
    return Promise.all(this.sites.map((site) => this.#until(site, 'responds', () => true)));
  }

  async #until(
    site: number,
    what: string,
    holds: (status: Status) => boolean,
    wait_ms_max = WAIT_MS_MAX,
  ): Promise<Status> {
    const look = async () => {
      const status = await this.#call<Status>(site, 'Maintenance', 'Status', {}).catch(() => undefined);
      return status !== undefined && holds(status) && status;
    };
    const details = () => this.network.logOf(`n${site}`).slice(-1_500);
    return until(`n${site} ${what}`, look, { max_ms: wait_ms_max, every_ms: POLL_MS, details });
  }

  #call<Response>(site: number, service: string, name: string, request: Message): Promise<Response> {
    const client = this.#clients.get(site) as Client;
    const method = methodOf<Response>(service, name, String);
    return new Promise((resolve, reject) => {
      client.makeUnaryRequest(...method, request, { deadline: Date.now() + CALL_MS_MAX }, (error, response) => {
        if (error === null) resolve(response as Response);
        else reject(error);
      });
    });
  }

  #startSite(site: number): void {
    const { network } = this;
    const url = `http://${clientAddress(site)}`;
    if (this.layout === 'external') this.#startNats(site);
    network.start(site, `n${site}`, [
      ...(this.layout === 'etcd' ? this.#etcdCommand(site) : this.#quorateCommand(site)),
      `--name=n${site}`,
      `--data-dir=${join(network.directory, `n${site}`)}`,
      `--listen-client-urls=${url}`,
      `--advertise-client-urls=${url}`,
    ]);
    const socket = join(network.directory, `${site}.sock`);
    network.start(site, `relay${site}`, [process.execPath, relay, socket, hostOf(site), String(CLIENT_PORT)]);
    const backoff = { 'grpc.initial_reconnect_backoff_ms': POLL_MS, 'grpc.max_reconnect_backoff_ms': POLL_MS };
    const options = { ...CHANNEL_OPTIONS, ...backoff };
    this.#clients.set(site, new Client(`unix:${socket}`, credentials.createInsecure(), options));
  }

  #startNats(site: number): void {
    // Servers that dial each other over a long link can drop each other's routes for a minute.
    const earlier = this.sites.filter((each) => each < site);
    const routes = earlier.map((each) => `"nats://${hostOf(each)}:6222"`);
    const config = [
      `listen: "${hostOf(site)}:4222"`,
      'ping_interval: "1s"',
      `cluster { name: sites, listen: "${hostOf(site)}:6222", routes: [${routes.join()}] }`,
    ];
    const file = this.#write(`nats${site}.conf`, config.join('\n'));
    this.network.start(site, `nats${site}`, [this.#natsServer, '-c', file]);
  }

  #etcdCommand(site: number): string[] {
    if (this.sites.includes(site)) return ['etcd', ...peerFlags(site, this.sites)];
    return ['etcd', ...peerFlags(site, sitesUpTo(site)), '--initial-cluster-state=existing'];
  }

  #quorateCommand(site: number): string[] {
    const joins = !this.sites.includes(site);
    const key = this.#write(`peer${site}.key`, 'a key that only the members at these sites have');
    const command = [process.execPath, quorate, 'serve', `--peer-key-file=${key}`, '--insecure-listen'];
    command.push(...this.quorateFlags);
    if (joins) command.push('--join');
    if (this.layout === 'own') {
      const nats = [`--listen-nats-urls=${natsUrl(site)}`, `--nats-server-path=${this.#natsServer}`];
      return [...command, ...peerFlags(site, this.sites), ...nats];
    }
    if (!joins) command.push(`--initial-members=${this.sites.map((each) => `n${each}`).join()}`);
    return [...command, `--servers=${natsUrl(site)}`];
  }

  #write(name: string, text: string): string {
    const path = join(this.network.directory, name);
    writeFileSync(path, text, { mode: 0o600 });
    return path;
  }
}
