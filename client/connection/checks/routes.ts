/**
 * Finds out whether the cluster is silent because its members are slow, or because the client's NATS server has lost
 * its routes to the other servers. A login at another server would show that, but logins by all clients at once can
 * harm NATS. So the client first probes every voter over the connection that it has:
 *
 * | what the probes show | the likely cause | the link tests another server |
 * |---|---|---|
 * | a majority responds | one member is slow, or an election is under way | no |
 * | a voter reaches the leader, but the client does not | one route is lost | at once |
 * | no majority responds, but not all voters are silent | the routes are lost | at once |
 * | all are silent, and none is at the client's server | the routes are lost | at once |
 * | anything else | a stall | after PATIENCE_MS, or in time to save a lease |
 *
 * The link moves only if the other server does reach the cluster. test/process/nats/cuts/ has a test for each fault.
 */
import type { Clock } from '../../../common/base/clock.js';
import type { ClientLink } from '../../../transport/ports/link.js';
import { clusterSubject, LEADER_ENDPOINTS, memberSubject } from '../../../transport/subjects.js';
import { decodeAnswer } from '../../../transport/wire/codec.js';
import { ANSWER_WITHIN_MS, isAnyTrue, PROBE_BODY, probeService, timelineProbe } from '../../../transport/wire/probe.js';
import type { ClusterIdentity } from '../cluster-identity.js';
import type { KnownMembers } from '../members/known.js';

/** Most stalls of a whole cluster end sooner, and so cause no login. */
const PATIENCE_MS = 7_000;
/** The time for one more round of probes, a login and a move. */
const RESCUE_MS = 2_500;

/** A request that has had no response. */
export interface Silence {
  /** A subject that some member must serve. */
  readonly subject: string;
  readonly since_ms: number;
  /** False once the caller is served again. */
  readonly lasts: () => boolean;
}

type Cause = 'members' | 'election' | 'routes' | 'unknown';

interface RouteCheckParts {
  readonly clock: Clock;
  readonly cluster: string;
  readonly identity: ClusterIdentity;
  readonly members: KnownMembers;
  readonly link: () => ClientLink;
  readonly isWatching: () => boolean;
}

export class RouteCheck {
  readonly #parts: RouteCheckParts;
  /** The subjects that are being checked. */
  readonly #subjects = new Set<string>();
  #renewalNeeded_ms = (): number => Infinity;
  /** NATS has denied a voter's subject. It would log every further probe. */
  #wasDenied = false;

  constructor(parts: RouteCheckParts) {
    this.#parts = parts;
  }

  /** `renewalNeeded_ms` gives the time by which a renewal must succeed, or the client loses a lock. */
  protectLeases(renewalNeeded_ms: () => number): void {
    this.#renewalNeeded_ms = renewalNeeded_ms;
  }

  async report(silence: Silence): Promise<void> {
    const { identity } = this.#parts;
    const link = this.#parts.link();
    const { subject } = silence;
    link.unserved?.(subject, identity.header, silence.lasts);
    if (link.testRoutes === undefined || this.#subjects.has(subject)) return;
    this.#subjects.add(subject);
    // The check fails if the connection is lost meanwhile.
    const mayBeCutOff = await this.#mayBeCutOff(link, silence).catch(() => false);
    this.#subjects.delete(subject);
    if (mayBeCutOff) link.testRoutes(subject, identity.header);
  }

  /** Each round lasts until the subject's probe times out. */
  async #mayBeCutOff(link: ClientLink, silence: Silence): Promise<boolean> {
    const { subject } = silence;
    for (;;) {
      const probes = [probeService(link, subject), this.#askVoters(link, subject), this.#isLinkFree(link)] as const;
      const [outcome, cause, isLinkFree] = await Promise.all(probes);
      if (outcome !== 'silent' || cause === 'members') return false;
      if (cause === 'routes' && isLinkFree) return true;
      if (!silence.lasts()) return false;
      if (link.routes === 'none' || !this.#mayWait(silence)) return cause !== 'election';
    }
  }

  /** Silence shows little if a pong is slow too: probes may wait behind an upload, or responses behind a download. */
  async #isLinkFree(link: ClientLink): Promise<boolean> {
    const { clock } = this.#parts;
    const sent_ms = clock.now_ms();
    await link.check?.();
    return clock.now_ms() - sent_ms < ANSWER_WITHIN_MS / 2;
  }

  async #askVoters(link: ClientLink, subject: string): Promise<Cause> {
    const voters = this.#voterSubjects();
    const needsLeader = LEADER_ENDPOINTS.some((each) => subject === clusterSubject(this.#parts.cluster, each));
    const [outcomes, isLeaderOutOfReach] = await Promise.all([
      Promise.all(voters.map((voter) => probeService(link, voter))),
      needsLeader && onlyVotersReachLeader(link, voters, subject),
    ]);
    this.#wasDenied ||= outcomes.includes('denied');
    if (isLeaderOutOfReach) return 'routes';
    const responding = outcomes.filter((outcome) => outcome === 'served').length;
    if (responding > voters.length / 2) return needsLeader ? 'election' : 'members';
    if (responding > 0 || outcomes.includes('unserved')) return 'routes';
    return outcomes.includes('silent') && link.hasMemberAtServer !== true ? 'routes' : 'unknown';
  }

  /**
   * Only subjects that work for this client: its login or its account's imports may lack the others. A single voter
   * that is silent is more likely stalled than cut off.
   */
  #voterSubjects(): readonly string[] {
    const { cluster, members, isWatching } = this.#parts;
    if (this.#wasDenied || members.names.length < 2) return [];
    if (isWatching()) return members.names.map((name) => memberSubject(cluster, name, 'watch.create'));
    const hasReachedOne = members.names.some((name) => members.distances.has(name));
    return hasReachedOne ? members.names.map((name) => memberSubject(cluster, name, 'batch.read')) : [];
  }

  /** A client that no member has responded to yet has nothing to wait for: it may have chosen a cut-off server. */
  #mayWait({ since_ms }: Silence): boolean {
    const { clock, identity } = this.#parts;
    const deadline_ms = Math.min(since_ms + PATIENCE_MS, this.#renewalNeeded_ms() - RESCUE_MS);
    return identity.id !== null && clock.now_ms() < deadline_ms;
  }
}

/** The leader's subject is probed after a voter has confirmed the leader, because an election may just have ended. */
async function onlyVotersReachLeader(link: ClientLink, voters: readonly string[], subject: string): Promise<boolean> {
  const hasLeader = await isAnyTrue(voters.map((voter) => reachesLeader(link, voter)));
  return hasLeader && (await probeService(link, subject)) === 'silent';
}

/** A probe with a position is a linearizable read that needs no login. */
async function reachesLeader(link: ClientLink, voter: string): Promise<boolean> {
  const headers = timelineProbe({ timeline: 0, revision: 1 });
  const { body } = await link.request(voter, PROBE_BODY, headers, ANSWER_WITHIN_MS);
  return decodeAnswer('kv.timeline', body).ok;
}
