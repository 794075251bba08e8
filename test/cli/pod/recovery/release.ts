/** An installation of the chart: pods as processes with the chart's arguments, and their API server. */
import { execFileSync } from 'node:child_process';
import { appendFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { text } from 'node:stream/consumers';
import { type Client, connect } from '../../../../client/index.js';
import { routeCertificates } from '../../../../server/tls/certificate.js';
import { until } from '../../../kubernetes/processes.js';
import { type Logged, patternOf, TestNode } from '../../../support/node.js';
import { pretendedApi } from '../api-server.js';
import { copyDirectory } from '../../../support/directories.js';

const ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount';
/** It is in memory, and ends with the mount namespace. */
export const SCRATCH = '/run/scratch';
export const HOSTS = `${SCRATCH}/hosts`;
export const ALL = [0, 1, 2];
const certificates = await routeCertificates(new Uint8Array(32), ['127.0.0.1']);
const releases: Release[] = [];

export function prepareMachine(): void {
  execFileSync('ip', ['link', 'set', 'lo', 'up']);
  execFileSync('mount', ['-t', 'tmpfs', 'tmpfs', '/run']);
  for (const folder of [ACCOUNT, SCRATCH]) mkdirSync(folder, { recursive: true });
  const files = { token: 'token', namespace: 'any', 'ca.crt': certificates.ca };
  for (const [name, content] of Object.entries(files)) writeFileSync(`${ACCOUNT}/${name}`, content);
  writeFileSync(HOSTS, '127.0.0.1 localhost\n');
  execFileSync('mount', ['--bind', HOSTS, '/etc/hosts']);
}

export function printLogs(): void {
  for (const release of releases) {
    for (const ordinal of ALL)
      process.stderr.write(`--- ${release.namespace}/q-${ordinal}\n${release.logOf(ordinal).slice(-3_000)}`);
  }
}

export class Release {
  readonly objects = pretendedApi();
  /** The processes of each pod, since it was last started by `start`. */
  private readonly runs = new Map<number, TestNode[]>();
  private readonly pods = new Map<number, TestNode>();
  private readonly number = releases.push(this);

  constructor(readonly namespace: string) {
    for (const ordinal of ALL) appendFileSync(HOSTS, `${this.address(ordinal)} q-${ordinal}.q.${namespace}.svc\n`);
    const answer = async (url: string, body: string) =>
      this.objects.send('', url.split('/any/')[1] ?? '', body === '' ? undefined : (JSON.parse(body) as object));
    createServer(certificates, (request, response) => {
      void text(request)
        .then((body) => answer(request.url ?? '', body))
        .then(({ status, body }) => response.writeHead(status).end(body));
    }).listen(6440 + this.number, '127.0.0.1');
  }

  readonly address = (ordinal: number): string => `127.0.${this.number}.${ordinal + 1}`;
  readonly volume = (ordinal: number): string => `${SCRATCH}/${this.namespace}/data-q-${ordinal}`;
  readonly directory = (ordinal: number): string => `${this.volume(ordinal)}/q-${ordinal}`;

  start(ordinals: readonly number[], ...flags: string[]): void {
    for (const ordinal of ordinals) {
      this.runs.set(ordinal, []);
      this.launch(ordinal, flags);
    }
  }

  /** As the kubelet does, starts a pod again that ends by itself. */
  private launch(ordinal: number, flags: readonly string[]): void {
    mkdirSync(this.volume(ordinal), { recursive: true });
    const address = this.address(ordinal);
    const args = [
      ...['deploy/bin/quorate', 'pod', `--name=q-${ordinal}`, `--data-dir=${this.directory(ordinal)}`],
      ...[`--peer-domain=q.${this.namespace}.svc`, `--listen-peer-urls=https://${address}:2380`],
      ...[`--listen-nats-urls=tls://${address}:4222`, `--listen-metrics-urls=http://${address}:2381`],
      ...flags,
    ];
    const api = { KUBERNETES_SERVICE_HOST: '127.0.0.1', KUBERNETES_SERVICE_PORT: String(6440 + this.number) };
    const pod = new TestNode(`q-${ordinal}`, [process.execPath, ...args], { detached: true, env: api });
    this.runs.get(ordinal)?.push(pod);
    this.pods.set(ordinal, pod);
    pod.child.once('exit', () => {
      if (this.pods.get(ordinal) === pod) this.launch(ordinal, flags);
    });
  }

  /** A container ends with all its processes, and the NATS server is not in the node's process group. */
  async stop(ordinals: readonly number[]): Promise<void> {
    for (const ordinal of ordinals) {
      const pod = this.pods.get(ordinal);
      this.pods.delete(ordinal);
      await pod?.killWithChildren();
    }
  }

  async uninstall(): Promise<void> {
    await this.stop(ALL);
    this.objects.api.objects.delete('configmaps/q-state');
  }

  loseVolume(ordinal: number): void {
    rmSync(this.volume(ordinal), { recursive: true });
  }

  /** The pods must be stopped. */
  copyTo(other: Release): void {
    for (const ordinal of ALL) copyDirectory(this.volume(ordinal), other.volume(ordinal));
    for (const [name, object] of this.objects.api.objects) other.objects.api.objects.set(name, object);
  }

  readonly readyz = (ordinal: number): Promise<Response> => fetch(`http://${this.address(ordinal)}:2381/readyz`);

  async ready(ordinals: readonly number[]): Promise<void> {
    for (const ordinal of ordinals) await until(`q-${ordinal} is ready`, async () => (await this.readyz(ordinal)).ok);
  }

  logOf(ordinal: number): string {
    return (this.runs.get(ordinal) ?? []).map(({ output }) => output).join('');
  }

  async logged(ordinals: readonly number[], wanted: Logged): Promise<void> {
    for (const ordinal of ordinals)
      await until(`q-${ordinal} logs ${wanted}`, () => patternOf(wanted).test(this.logOf(ordinal)));
  }

  readonly cluster = (): Promise<string> =>
    until('a cluster is recorded', async () => (await this.objects.kubernetes.state.read())['cluster'] ?? false);

  /** Runs `use` with a client of one pod, which has the password in the Secret. */
  async at<T>(ordinal: number, use: (client: Client) => Promise<T>): Promise<T> {
    const { 'nats-password': password, 'ca.crt': authority = '' } = await this.objects.kubernetes.client.read();
    const ca = `${this.volume(ordinal)}.ca.crt`;
    writeFileSync(ca, authority);
    const servers = `tls://q-${ordinal}.q.${this.namespace}.svc:4222`;
    const login = { user: 'app', password, inboxPrefix: '_INBOX.app' };
    const client = await connect({ servers, tls: { ca }, ...login, timeoutMs: 30_000 });
    return use(client).finally(() => client.close());
  }

  readonly put = (value: string) => this.at(1, (client) => client.text.put('key', value));
  readonly get = (ordinal = 1) => this.at(ordinal, (client) => client.text.get('key'));
}

export async function installed(namespace: string, ...flags: string[]): Promise<Release> {
  const release = new Release(namespace);
  release.start(ALL, ...flags);
  await release.ready(ALL);
  await release.put('first');
  await until('the cluster is recorded', async () => 'cluster' in (await release.objects.kubernetes.kept.read()));
  return release;
}
