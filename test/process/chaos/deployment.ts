/**
 * What a chaos run runs against: members with users, limits, backups and the archive, and two replicas behind leaf
 * nodes. Each member and each leaf node reaches the central NATS servers over a link of its own. With a round trip,
 * each of those servers and each leaf node is a site of its own, and the members are spread over the central ones.
 */
import { appendFileSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as currentLibrary from '../../../client/index.js';
import type { Client } from '../../../client/index.js';
import { findNatsServer } from '../../../server/nats-server/program.js';
import { within } from '../../../server/system/clock.js';
import { describeEnd } from '../../../server/errors/exit-codes.js';
import { doctorOf } from '../../cli/doctor/doctor.js';
import type { Ending } from '../../support/node.js';
import { ReplicaProcess } from '../edge/replica-process.js';
import { hubConfig, startLeaf } from '../edge/hub-and-leaf.js';
import { type Library, loadReleased, type Released } from '../faults/released-build.js';
import { leaderOf, startTestCluster, type ProcessCluster } from '../support/cluster.js';
import { startNatsCluster, type TestNatsCluster, type TestNatsServer } from '../support/nats-server.js';
import { freePorts } from '../support/ports.js';
import { mount, unmount } from '../support/small-disk.js';
import { inTime } from '../../support/until.js';
import { copyDirectory, removeDirectory } from '../../support/directories.js';
import { type Link, Links } from './links.js';
import { insist } from './patience.js';
import { APPS, DOCUMENTS, KEYS, WITNESSED } from './record.js';

export const FOUNDERS = ['n1', 'n2', 'n3'];
export const MEMBER_NAMES = [...FOUNDERS, 'n4', 'n5'];
/** The member whose disk can fill up. The others have real disks, whose syncs take time. */
export const SMALL_MEMBER = 'n3';
export const SNAPSHOT_COUNT = 500;
export const DISK_SIZE = 'size=2g';
export const PASSWORD = 'secret';
/** The NATS login of another account. Whoever gives none is in Quorate's. */
export const NEIGHBOUR = { user: 'shop', pass: PASSWORD };
const ACCOUNTS = `accounts {
  quorate { users: [{ user: quorate, password: ${PASSWORD} }] }
  shop { users: [{ user: ${NEIGHBOUR.user}, password: ${NEIGHBOUR.pass} }] }
}
no_auth_user: quorate
# With accounts, NATS waits only 2 s for a login by default. One fault delays logins for longer.
authorization { timeout: 20 }
`;

/** Each user but root has a role of its own name. */
const RIGHTS = {
  app: [APPS, 'readwrite'],
  quiet: ['tenants/quiet/', 'readwrite'],
  flood: ['tenants/flood/', 'readwrite'],
  replica: ['', 'read'],
} as const;
export type User = keyof typeof RIGHTS | 'root';

const LIMITS = `prefixes:
  tenants/*/:
    bytes: 512KiB
    keys: 200
    writes-per-second: 25
    write-bytes-per-second: 50KiB
    reads-per-second: 50
    read-bytes-per-second: 250KiB
`;

/** The replicas with their prefixes. The empty prefix stands for all keys. */
const REPLICAS = { whole: [''], part: [KEYS, DOCUMENTS, WITNESSED] };

export interface ReplicaSite {
  readonly name: string;
  readonly prefixes: readonly string[];
  readonly link: Link;
  readonly leaf: TestNatsServer;
  readonly replica: ReplicaProcess;
}

export type Version = 'released' | 'current';

/** Where a program runs, and with which version of the client. */
export interface Place {
  readonly name: string;
  /** Without one, it runs at the center. */
  readonly site?: ReplicaSite;
  readonly version: Version;
  readonly library: Library;
}

export const CENTER: Place = { name: 'the center', version: 'current', library: currentLibrary };

export interface DeploymentOptions {
  readonly hasReplicas: boolean;
  /** The disks of one member, of the replicas and of the backups can fill up. */
  readonly hasSmallDisks: boolean;
  /** The cluster is founded by the last release, and some programs use its client. */
  readonly beginsReleased: boolean;
}

interface Network {
  readonly links: Links;
  /** Where the hub takes leaf nodes. */
  readonly leafPort: number;
  /** Between any two sites. */
  readonly round_trip_ms: number;
}

type Signal = 'SIGKILL' | 'SIGTERM';

const isAsAsked = (ending: Ending, signal: Signal): boolean =>
  signal === 'SIGKILL' ? ending.signal === signal : ending.code === 0;

export function emptyDirectory(directory: string): void {
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  for (const name of readdirSync(directory)) rmSync(join(directory, name), { recursive: true });
}

export class Deployment {
  /** The names of the present members. */
  members = [...FOUNDERS];
  /** Counts the cluster's histories. Each recovery begins a new one, with an empty backup directory. */
  history = 1;
  /** The members that run the last release from their next start. */
  readonly released = new Set<string>();
  readonly sites: ReplicaSite[] = [];
  readonly backups: string;
  /** Runs `quoratectl` as root. */
  readonly ctl: ReturnType<typeof doctorOf>['ctl'];
  readonly #addresses = new Map<string, { link: Link; natsUrls: string; url: string }>();
  readonly #clients = new Set<Client>();
  readonly #mounted: string[] = [];
  #operator: Client | undefined;
  #release: Released | undefined;

  private constructor(
    readonly nats: TestNatsCluster,
    readonly cluster: ProcessCluster,
    private readonly network: Network,
  ) {
    this.backups = join(cluster.directory, 'backups');
    this.ctl = doctorOf(cluster, `--user=root:${PASSWORD}`).ctl;
  }

  /** Starts only the central NATS servers. `start` does the rest, and `stop` cleans up after both. */
  static async layOut(natsServers: number, round_trip_ms: number): Promise<Deployment> {
    // Nothing listens at the advertised port, so each leaf node stays with its own link.
    const [leafPort = 0, advertisedPort = 0] = await freePorts(2);
    const config = (index: number): string => ACCOUNTS + (index === 0 ? hubConfig(leafPort, advertisedPort) : '');
    // NATS 2.9 cannot give an account a route of its own.
    const clusterConfig = findNatsServer().version.startsWith('2.9.') ? '' : 'accounts: [quorate]';
    const links = new Links();
    const routeProxy = async (hubPort: number): Promise<number> =>
      round_trip_ms === 0 ? hubPort : ((await links.add({ hubPort, round_trip_ms })).ports[0] ?? 0);
    // A member that learned the servers' own addresses would go around its link too.
    const nats = await startNatsCluster(natsServers, { config, clusterConfig, routeProxy, isUnadvertised: true });
    const cluster = await startTestCluster({
      nodes: 0,
      servers: nats.urls,
      runtimeFlags: [`--import=${new URL('wrong-clock.js', import.meta.url).href}`],
      flags: (name) => deployment.#flagsOf(name),
      program: (name) => (deployment.released.has(name) ? deployment.#release?.program : undefined),
    });
    const deployment: Deployment = new Deployment(nats, cluster, { links, leafPort, round_trip_ms });
    return deployment;
  }

  async start({ hasReplicas, hasSmallDisks, beginsReleased }: DeploymentOptions): Promise<void> {
    const { cluster } = this;
    writeFileSync(join(cluster.directory, 'limits.yaml'), LIMITS);
    writeFileSync(join(cluster.directory, 'password'), PASSWORD, { mode: 0o600 });
    for (const name of MEMBER_NAMES) await this.#addLink(name);
    if (beginsReleased) {
      this.#release = await loadReleased();
      for (const name of FOUNDERS) this.released.add(name);
    }
    // Not before that long build: only from the members' start on does an interrupt unmount the disks.
    if (hasSmallDisks) {
      const directories = [SMALL_MEMBER, ...Object.keys(REPLICAS)].map((name) => cluster.dataDirectory(name));
      for (const directory of [...directories, this.backups]) this.#mount(directory);
    }
    // Before the listener that removes the directories of an interrupted run.
    process.prependOnceListener('exit', this.#unmount);
    await this.startMembers();
    this.#operator = await this.connect('root');
    await this.#addUsers();
    if (!hasReplicas) return;
    await Promise.all(Object.entries(REPLICAS).map(([name, prefixes]) => this.#addSite(name, prefixes)));
  }

  /** The NATS server to which the leaf nodes connect. */
  get hub(): TestNatsServer {
    return this.nats.servers[0] as TestNatsServer;
  }

  /** Root's client. It lasts for the whole run, through all recoveries. */
  get operator(): Client {
    if (this.#operator === undefined) throw new Error('the deployment has not started');
    return this.#operator;
  }

  get places(): Place[] {
    const library = this.#release?.client;
    const released: Place[] =
      library === undefined ? [] : [{ name: 'a released client', version: 'released', library }];
    return [CENTER, ...this.sites.map((site) => ({ ...CENTER, name: site.name, site })), ...released];
  }

  /** Of the member's process, by its command line. */
  versionOf(member: string): Version {
    return this.cluster.commandLine(member).some((word) => word === this.#release?.program) ? 'released' : 'current';
  }

  /** The link between a member and NATS. */
  linkOf(member: string): Link {
    return this.#addressesOf(member).link;
  }

  /** Where a member serves the etcd API and its metrics. */
  urlOf(member: string): string {
    return this.#addressesOf(member).url;
  }

  leader(): Promise<string> {
    return inTime('a member leads', leaderOf(this.operator, this.members));
  }

  /** Connects to a NATS server, by default any central one, or to the replica of a site. */
  async connect(
    username: User,
    site: ReplicaSite | string = this.nats.urls.join(),
    { connect }: Library = currentLibrary,
  ): Promise<Client> {
    const place = typeof site === 'string' ? { servers: site } : { servers: site.leaf.url, replica: site.name };
    const login = { username, userPassword: PASSWORD };
    const client = await insist(() => connect({ clusterName: this.cluster.clusterName, ...place, ...login }));
    this.#clients.add(client);
    return client;
  }

  connectAt({ site, library }: Place): Promise<Client> {
    return this.connect('app', site, library);
  }

  /** A client does not follow a cluster that went back. */
  async reconnectOperator(): Promise<void> {
    await this.disconnect(this.operator);
    this.#operator = await this.connect('root');
  }

  async disconnect(client: Client): Promise<void> {
    this.#clients.delete(client);
    await client.close();
  }

  async startMembers(): Promise<void> {
    await Promise.all(this.members.map((name) => this.cluster.start(name)));
  }

  async killMembers(signal?: 'SIGTERM'): Promise<void> {
    await Promise.all(this.members.map((name) => this.kill(name, signal)));
  }

  /** Ends a member. Throws if it has ended in another way, unless with the exit code `expected`. */
  async kill(name: string, signal: Signal = 'SIGKILL', expected?: number): Promise<void> {
    await this.cluster.kill(name, signal);
    const ending = await this.cluster.ended(name);
    if (!isAsAsked(ending, signal) && ending.code !== expected) throw this.#unexpected(name, ending);
  }

  /** Throws if the replica has ended in another way. */
  async killReplica(site: ReplicaSite, signal: Signal = 'SIGKILL'): Promise<void> {
    await this.#endReplica(site, signal);
    const ending = await site.replica.ending;
    if (!isAsAsked(ending, signal)) throw this.#unexpected(site.name, ending);
  }

  /** Throws if a member or a replica has ended by itself. */
  async assertRunning(): Promise<void> {
    for (const name of this.members) {
      const ending = await within(1, this.cluster.ended(name));
      if (ending !== undefined) throw this.#unexpected(name, ending);
    }
    for (const { name, replica } of this.sites) {
      if (replica.hasEnded) throw new Error(`the replica ${name} has ended:\n${replica.output.slice(-2_000)}`);
    }
  }

  /** Ends all processes and removes their files. `keepIn` gets a copy of the logs and the data. */
  async stop(keepIn?: string): Promise<void> {
    const { cluster, sites } = this;
    await within(5_000, Promise.allSettled([...this.#clients].map((client) => client.close())));
    await Promise.all(cluster.launched().map((name) => cluster.kill(name)));
    await Promise.all(sites.map((site) => this.#endReplica(site, 'SIGKILL')));
    await this.network.links.close();
    await Promise.all([this.nats, ...sites.map(({ leaf }) => leaf)].map((server) => server.stop()));
    if (keepIn !== undefined) copyDirectory(cluster.directory, keepIn);
    process.off('exit', this.#unmount);
    this.#unmount();
    removeDirectory(cluster.directory);
  }

  async #endReplica({ name, replica }: ReplicaSite, signal: Signal): Promise<void> {
    await replica.kill(signal);
    appendFileSync(join(this.cluster.directory, `${name}.output`), replica.takeOutput());
  }

  #flagsOf(name: string): Record<string, string> {
    if (!MEMBER_NAMES.includes(name)) return { 'cluster-name': name, 'initial-members': name };
    const { natsUrls, url } = this.#addressesOf(name);
    return {
      servers: natsUrls,
      'listen-client-urls': url,
      'initial-members': FOUNDERS.join(),
      join: 'true',
      'snapshot-count': String(SNAPSHOT_COUNT),
      'bcrypt-cost': '4',
      'limits-file': join(this.cluster.directory, 'limits.yaml'),
      'backup-dir': this.backups,
      'backup-interval': '15s',
      'backup-keep': '2',
      archive: '2m',
    };
  }

  #addressesOf(member: string) {
    const found = this.#addresses.get(member);
    if (found === undefined) throw new Error(`${member} is none of ${MEMBER_NAMES.join(', ')}`);
    return found;
  }

  async #addLink(member: string): Promise<void> {
    const [port = 0] = await freePorts(1);
    const { servers } = this.nats;
    const nearest = servers[MEMBER_NAMES.indexOf(member) % servers.length];
    const destinations = servers.map((server) => ({
      hubPort: server.port,
      round_trip_ms: server === nearest ? 0 : this.network.round_trip_ms,
    }));
    const link = await this.network.links.add(...destinations);
    const natsUrls = link.ports.map((each) => `nats://127.0.0.1:${each}`).join();
    this.#addresses.set(member, { link, natsUrls, url: `http://127.0.0.1:${port}` });
  }

  async #addUsers(): Promise<void> {
    const { auth } = this.operator;
    const patient = { timeoutMs: 60_000 };
    for (const [name, [prefix, right]] of Object.entries(RIGHTS)) {
      // The members must first confirm to each other that they know the format with users.
      await insist(() => auth.roleAdd(name, patient));
      await auth.roleGrantPermission(name, prefix, right, { prefix: true, ...patient });
    }
    for (const name of ['root', ...Object.keys(RIGHTS)]) {
      await auth.userAdd(name, PASSWORD, patient);
      await auth.userGrantRole(name, name, patient);
    }
    await auth.enable(patient);
  }

  async #addSite(name: string, prefixes: readonly string[]): Promise<void> {
    const { cluster } = this;
    const [port = 0] = await freePorts(1);
    const { links, leafPort, round_trip_ms } = this.network;
    const link = await links.add({ hubPort: leafPort, round_trip_ms });
    const leaf = await startLeaf(link.ports[0] ?? 0);
    const flags = [
      `--name=${name}`,
      `--cluster-name=${cluster.clusterName}`,
      `--servers=${leaf.url}`,
      '--user=replica',
      `--password-file=${join(cluster.directory, 'password')}`,
      '--allow-anonymous-reads',
      ...prefixes.filter((prefix) => prefix !== '').map((prefix) => `--prefix=${prefix}`),
    ];
    const replica = new ReplicaProcess(`http://127.0.0.1:${port}`, cluster.dataDirectory(name), flags);
    this.sites.push({ name, prefixes, link, leaf, replica });
    await replica.start();
  }

  #mount(directory: string): void {
    mkdirSync(directory);
    if (!mount(directory, `${DISK_SIZE},mode=700`)) throw new Error(`a file system cannot be mounted at ${directory}`);
    this.#mounted.push(directory);
  }

  readonly #unmount = (): void => {
    for (const directory of this.#mounted.splice(0)) unmount(directory);
  };

  #unexpected(name: string, { code, signal }: Ending): Error {
    return new Error(`${name} has ended: ${describeEnd(code, signal)}\n${this.cluster.output(name).slice(-2_000)}`);
  }
}
