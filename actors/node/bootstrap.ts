/**
 * Bootstrap: a node with an empty log creates the cluster, learns that it was created, or is accepted into it. In
 * each round it asks all listed members whether their logs are empty, and machines/cluster-bootstrap.ts judges their
 * responses. Meanwhile join.ts asks to join, in case the cluster exists already. The first outcome ends both.
 */
import {
  answerOf,
  founderOf,
  newRound,
  isFirstMember,
  roundsWithAnswer,
  verdictOf,
  type Round,
  type Verdict,
} from '../../machines/cluster-bootstrap.js';
import type { Member } from '../../common/raft-types.js';
import type { LogState } from '../../store/ports.js';
import type { BootstrapMessage } from '../../transport/ports/peers.js';
import type { PeerEvent } from '../shared/messages/peers.js';
import { logDroppedFrames } from '../shared/logging/peer-warnings.js';
import { SubscriptionRenewals } from '../shared/services/subscription-renewals.js';
import type { JoinInput } from './join-input.js';
import { type Acceptance, JoinAttempt } from './join.js';

export const START_ALL = 'start all initial members: unlike in etcd, a majority cannot create a cluster';

/** A round begins at this interval. It stays *open* for responses after the next has begun. */
const ROUND_MS = 200;
const ROUNDS_BETWEEN_LOGS = 25;
/** How long a round stays open. Members whose round trip is longer could not elect a leader. */
const OPEN_ELECTION_TIMEOUTS = 2;

type Outcome = LogState | Acceptance;

export function awaitBootstrap(input: JoinInput, signal: AbortSignal): Promise<Outcome> {
  return new Promise((resolve, reject) => {
    const bootstrap = new Bootstrap(input, resolve, reject);
    signal.addEventListener('abort', () => bootstrap.end(), { once: true });
    bootstrap.start();
  });
}

class Bootstrap {
  /** The latest round as it began, without responses. */
  #latest: Round;
  /** The open rounds. The oldest is first, and has the most responses. */
  #rounds: readonly Round[] = [];
  #timer: unknown = null;
  #hasEnded = false;
  /** A listed member is already in a cluster, so the node stops logging that it waits for the initial members. */
  #hasMetCluster = false;
  /** Members that were queried again in this round because their own query arrived. */
  readonly #queriedAgain = new Set<string>();
  /** Warnings already logged. A warning's text stays the same while its cause lasts. */
  readonly #warned = new Set<string>();
  /** [safety] Null for a restored directory: another cluster's log must not be applied to its state. */
  readonly #joining: JoinAttempt | null;
  readonly #renewals: SubscriptionRenewals;

  constructor(
    private readonly input: JoinInput,
    private readonly resolve: (outcome: Outcome | Promise<Outcome>) => void,
    reject: (error: Error) => void,
  ) {
    const { ports, self, settings, restored } = input;
    // [safety] The first round number is random, so a response meant for a wiped data directory matches no round here.
    // It is a multiple of ROUNDS_BETWEEN_LOGS, which `#logMissingMembers` relies on.
    const round = ROUNDS_BETWEEN_LOGS * ports.random.below(0, 2 ** 26);
    this.#latest = newRound(self.member, restored?.members ?? settings.initial_members, round, restored);
    const settle = (outcome: Acceptance | Error): void => {
      this.end();
      if (outcome instanceof Error) reject(outcome);
      else resolve(outcome);
    };
    this.#renewals = new SubscriptionRenewals(ports);
    this.#joining = restored ? null : new JoinAttempt(ports, settings, self.member.id, settle);
  }

  start(): void {
    const { inbox, ports, self } = this.input;
    const logDropped = logDroppedFrames(ports, self.member.name);
    inbox.receive = (event: PeerEvent): void => {
      if (event.type === 'bootstrap') this.#receive(event.from, event.message);
      if (event.type === 'membership') this.#joining?.receive(event.message);
      if (event.type === 'wrongKey' && event.of === 'answer') this.#joining?.wrongKey();
      // The leader's frames may arrive before this node learns that it is a member, so they are not logged.
      if (event.type === 'dropped' && event.reason !== 'foreign cluster') logDropped(event.reason, event.from);
    };
    this.#startRound();
  }

  end(): void {
    const { ports, inbox } = this.input;
    this.#hasEnded = true;
    ports.clock.clearTimeout(this.#timer);
    inbox.receive = null;
    this.#renewals.noteMissing(0);
  }

  /** Queries all listed members again. */
  #startRound(): void {
    const { ports, self, services, settings } = this.input;
    services.nats.tick();
    // Until the cluster exists, at least one member counts as missing.
    this.#renewals.noteMissing(1);
    this.#logMissingMembers();
    const { names, round, restored } = this.#latest;
    this.#latest = newRound(self.member, names, round + 1, restored);
    const open_ms = OPEN_ELECTION_TIMEOUTS * settings.election_ticks * settings.tick_ms;
    this.#rounds = [...this.#rounds, this.#latest].slice(-Math.ceil(open_ms / ROUND_MS));
    this.#timer = ports.clock.setTimeout(() => this.#startRound(), ROUND_MS);
    this.#queriedAgain.clear();
    for (const name of names) if (name !== self.member.name) this.#query(name);
    this.#actOn(verdictOf(this.#latest));
    if (!this.#hasEnded) this.#joining?.round();
  }

  #logMissingMembers(): void {
    if (this.#hasMetCluster || this.#latest.round % ROUNDS_BETWEEN_LOGS !== 1) return;
    const verdict = verdictOf(this.#rounds[0] ?? this.#latest);
    if (verdict.type !== 'waiting' || verdict.missing.length === 0) return;
    this.input.ports.logger.info('waiting for all initial members to create the cluster', {
      code: 'waiting-for-members',
      missing: verdict.missing,
      do: START_ALL,
    });
  }

  #query(name: string): void {
    const { round, names } = this.#latest;
    this.input.ports.peers.sendBootstrap(name, { type: 'birth.asked', round, members: names });
  }

  /** A member that queries this node may have just started, and so have missed this round's query. */
  #queryAgain(name: string): void {
    const hasResponded = this.#rounds.at(-1)?.answered.has(name) === true;
    if (!this.#latest.names.includes(name) || hasResponded || this.#queriedAgain.has(name)) return;
    this.#queriedAgain.add(name);
    this.#query(name);
  }

  /** The types are names on the wire: a query, its response, and the announcement that the cluster is created. */
  #receive(from: Member, message: BootstrapMessage): void {
    const { ports, self } = this.input;
    // [safety] A node that may only join takes no part in founding a cluster.
    if (this.#hasEnded || this.#latest.names.length === 0) return;
    switch (message.type) {
      case 'birth.asked':
        ports.peers.sendBootstrap(from.name, { type: 'birth.answered', ...answerOf(this.#latest, message.round) });
        return this.#queryAgain(from.name);
      case 'birth.answered': {
        const [rounds, verdict] = roundsWithAnswer(this.#rounds, from, message);
        this.#rounds = rounds;
        this.#hasMetCluster ||= message.cluster !== null;
        return this.#actOn(verdict);
      }
      case 'born':
        if (isFirstMember(self.member, message.members)) this.#createCluster(message.members);
    }
  }

  #actOn(verdict: Verdict | null): void {
    if (this.#hasEnded || verdict === null || verdict.type === 'waiting') return;
    if (verdict.type === 'found') return this.#createCluster(verdict.members);
    if (!this.#warned.has(verdict.reason)) this.input.ports.logger.warn(verdict.reason, { code: verdict.code });
    this.#warned.add(verdict.reason);
  }

  #createCluster(members: readonly Member[]): void {
    this.end();
    const { ports, self } = this.input;
    const names = members.map(({ name }) => name);
    const founder = founderOf(this.#latest.names);
    ports.logger.info('cluster created', { members: names, founder });
    const logState = ports.log.bootstrap({ cluster_name: self.cluster_name, members });
    this.resolve(logState);
    if (founder !== self.member.name) return;
    // The other members then need not wait for their next round. The node's lifecycle reports a failed write.
    const notifyOthers = (): void => {
      for (const name of names) if (name !== founder) ports.peers.sendBootstrap(name, { type: 'born', members });
    };
    void logState.then(notifyOthers, () => undefined);
  }
}
