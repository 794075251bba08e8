/**
 * Gossips the members' URLs and log formats: each member sends its own report and all that it has received. The reports
 * are also kept on disk, so that a dead member is still listed with its URLs after the others have restarted. Each
 * message also has its sender's wall clock, for the cluster's time.
 */
import { limits } from '../../common/limits.js';
import type { Configuration, MemberId } from '../../common/raft-types.js';
import type { ClientAddresses, Self } from '../../transport/ports/peers.js';
import type { NodePorts, NodeSettings } from '../shared/ports.js';
import { LOG_FORMAT } from '../../common/operations/commands.js';
import type { ClusterTime } from '../shared/services/cluster-time.js';

export interface ClientUrlsInput {
  readonly ports: Pick<NodePorts, 'peers' | 'clock' | 'identity' | 'logger' | 'secrets'>;
  readonly settings: Pick<NodeSettings, 'client_urls' | 'peer_urls'>;
  readonly self: Pick<Self, 'member' | 'epoch'>;
  readonly configuration: Configuration;
  readonly time: ClusterTime;
}

/** Needs no consensus: each member is the only source of its own URLs, and its latest boot epoch wins. */
export class ClientUrls {
  readonly #self: MemberId;
  readonly #byMember = new Map<MemberId, ClientAddresses>();
  #reports: readonly ClientAddresses[];
  #members: ReadonlySet<MemberId>;
  #leader: MemberId | null = null;
  #broadcast_ms: number;

  constructor(private readonly input: ClientUrlsInput) {
    const { ports, self, configuration } = input;
    this.#self = self.member.id;
    this.#members = idsOf(configuration);
    this.#broadcast_ms = ports.clock.now_ms();
    const saved = ports.identity.addresses.filter((report) => this.#isNews(report));
    for (const report of saved) this.#byMember.set(report.member, report);
    this.#byMember.set(this.#self, localReport(input));
    this.#reports = [...this.#byMember.values()];
  }

  /** The latest report of each member, including this member. */
  reports(): readonly ClientAddresses[] {
    return this.#reports;
  }

  /** Merges the reports that another member knows. */
  receive(from: MemberId, reports: readonly ClientAddresses[], wall_ms?: number): void {
    if (wall_ms !== undefined && this.#members.has(from)) this.input.time.receive(from, wall_ms);
    const news = reports.filter((report) => this.#isNews(report));
    if (news.length === 0) return;
    for (const report of news) this.#byMember.set(report.member, report);
    this.#reports = [...this.#byMember.values()];
    this.#save();
    // The sender has just started, and may lack all reports. This does not loop: it replies only to an epoch that is
    // new.
    if (news.some(({ member }) => member === from)) this.#send([from]);
  }

  /** Forgets removed members. Broadcasts at once if there is a new member or a new leader. */
  statusChanged(configuration: Configuration, leader: MemberId | null): void {
    const members = idsOf(configuration);
    const hasNewMember = members.has(this.#self) && !members.isSubsetOf(this.#members);
    const hasNewLeader = leader !== null && leader !== this.#leader;
    this.#members = members;
    this.#leader = leader;
    this.input.time.keepOnly(members);
    for (const member of this.#byMember.keys()) {
      if (member !== this.#self && !members.has(member)) this.#byMember.delete(member);
    }
    if (hasNewLeader || hasNewMember) this.#broadcast();
  }

  tick(now_ms: number): void {
    if (now_ms - this.#broadcast_ms >= limits.client_urls_interval_ms) this.#broadcast();
  }

  #isNews({ member, epoch }: ClientAddresses): boolean {
    if (member === this.#self || !this.#members.has(member)) return false;
    const known = this.#byMember.get(member);
    return known === undefined || epoch > known.epoch;
  }

  #broadcast(): void {
    this.#broadcast_ms = this.input.ports.clock.now_ms();
    const others = [...this.#members].filter((member) => member !== this.#self);
    if (others.length > 0) this.#send(others);
  }

  #send(to: readonly MemberId[]): void {
    const { peers, clock } = this.input.ports;
    const wall_ms = Math.max(0, Math.floor(clock.wall_ms()));
    peers.sendClientUrls(to, [...this.#byMember.values()], wall_ms);
  }

  /** Writes the other members' URLs to the data directory. */
  #save(): void {
    const { identity, logger } = this.input.ports;
    const others = [...this.#byMember.values()].filter((report) => report.member !== this.#self && hasUrls(report));
    if (others.length === 0 && identity.addresses.length === 0) return;
    identity.keepAddresses(others).catch((error: unknown) => {
      logger.warn("failed to save the members' URLs in the data directory", { error });
    });
  }
}

const localReport = ({ ports, settings, self }: ClientUrlsInput): ClientAddresses => ({
  member: self.member.id,
  epoch: self.epoch,
  urls: settings.client_urls,
  format: LOG_FORMAT,
  ...(ports.secrets.jwt && { jwt: true }),
  ...(settings.peer_urls.length > 0 && { peer_urls: settings.peer_urls }),
});

const hasUrls = ({ urls, peer_urls }: ClientAddresses): boolean => urls.length > 0 || peer_urls !== undefined;

const idsOf = ({ voters, learners }: Configuration): ReadonlySet<MemberId> =>
  new Set([...voters, ...learners].map(({ id }) => id));
