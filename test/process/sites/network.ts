/**
 * Sites in network namespaces, with delay, limited bandwidth and loss between them. `wire/` carries IP packets, so
 * TCP's slow start and retransmissions are real. The sites have no route to anything else.
 */
import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { hasEnded } from '../../../server/process/process-control.js';
import { buildGoProgram } from '../../interop/go-program.js';

export interface Link {
  readonly round_trip_ms: number;
  /** In each direction. */
  readonly mbit: number;
  /** The share of packets that are lost. */
  readonly loss?: number;
}

const env = { ...process.env, PATH: `${process.env.PATH ?? ''}:/usr/sbin:/sbin` };
const ip = (words: string): void => void execFileSync('ip', words.split(' '), { env, stdio: 'pipe' });
const namespaceOf = (site: number): string => `quorate-${process.pid}-${site}`;
const removeNamespace = (site: number): void => void spawnSync('ip', ['netns', 'delete', namespaceOf(site)], { env });

export const hostOf = (site: number): string => `10.77.0.${site}`;
export const sitesUpTo = (last: number): number[] => Array.from({ length: last }, (_, index) => index + 1);

function configure(site: number, mtu = 1500): void {
  const inside = `-n ${namespaceOf(site)}`;
  ip(`${inside} link set lo up`);
  ip(`${inside} link set wan up mtu ${mtu} txqueuelen 10000`);
  ip(`${inside} addr add ${hostOf(site)}/32 dev wan`);
  // Linux's default, whatever this machine's is.
  ip(`${inside} route add ${hostOf(0)}/24 dev wan congctl cubic`);
}

/** Why this machine cannot run sites, or false. Root alone is not enough in a container, so it builds one. */
export function whyNoSites(): string | false {
  if (spawnSync('go', ['version']).status !== 0) return 'no sites: Go is not installed';
  try {
    ip(`netns add ${namespaceOf(1)}`);
    ip(`netns exec ${namespaceOf(1)} ip tuntap add wan mode tun`);
    configure(1);
    return false;
  } catch {
    return 'no sites: they need root, iproute2, network namespaces and /dev/net/tun';
  } finally {
    removeNamespace(1);
  }
}

/** Their handlers stay while the process exits, or a second signal would leave the namespaces behind. */
const STOP_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
const exit = (): void => process.exit(1);

/** A process can have one at a time. */
export class SiteNetwork {
  readonly directory = mkdtempSync(join(tmpdir(), 'quorate-sites-'));
  readonly #children: ChildProcess[] = [];
  #wire: { readonly input: NodeJS.WritableStream; readonly lines: AsyncIterator<string> } | undefined;

  constructor(private readonly sites: readonly number[]) {
    process.once('exit', this.#remove);
    for (const signal of STOP_SIGNALS) process.on(signal, exit);
  }

  async open(link: Link, mtu: number): Promise<void> {
    const program = await buildGoProgram('test/process/sites/wire', 'sites-wire');
    for (const site of this.sites) ip(`netns add ${namespaceOf(site)}`);
    const wire = spawn(program, this.sites.map(namespaceOf), {
      stdio: ['pipe', 'pipe', 'inherit'],
      env: { GOMAXPROCS: '1' },
    });
    this.#children.push(wire);
    this.#wire = { input: wire.stdin, lines: createInterface(wire.stdout)[Symbol.asyncIterator]() };
    await this.setLinks(link);
    for (const site of this.sites) configure(site, mtu);
  }

  async setLinks({ round_trip_ms, mbit, loss = 0 }: Link): Promise<void> {
    await this.#request(`${round_trip_ms / 2} ${mbit} ${loss}`);
  }

  /** Of all IP packets that have crossed between sites. */
  bytes(): Promise<number> {
    return this.#request('');
  }

  start(site: number, name: string, command: readonly string[]): void {
    const log = openSync(join(this.directory, `${name}.log`), 'a');
    const words = ['netns', 'exec', namespaceOf(site), ...command];
    this.#children.push(spawn('ip', words, { env, stdio: ['ignore', log, log] }));
    closeSync(log);
  }

  logOf(name: string): string {
    return readFileSync(join(this.directory, `${name}.log`), 'utf8');
  }

  async close(): Promise<void> {
    const exits = this.#children.filter((child) => !hasEnded(child)).map((child) => once(child, 'exit'));
    process.off('exit', this.#remove);
    this.#remove();
    await Promise.all(exits);
    for (const signal of STOP_SIGNALS) process.off(signal, exit);
  }

  async #request(line: string): Promise<number> {
    this.#wire?.input.write(`${line}\n`);
    const response = await this.#wire?.lines.next();
    if (response?.done !== false) throw new Error('the program that links the sites is not running');
    return Number(response.value);
  }

  readonly #remove = (): void => {
    for (const child of this.#children) child.kill('SIGKILL');
    this.sites.forEach(removeNamespace);
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 10 });
  };
}
