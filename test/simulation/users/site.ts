/** Where users make their calls: at a client of the members, or at a replica. Every response is judged here. */
import { isError, QuorateError } from '../../../common/api/errors.js';
import { ANONYMOUS } from '../../../common/api/principal.js';
import type { Operation, ResultBody } from '../../../common/operations/registry.js';
import type { Incarnation } from '../../../test-kit/testing/simulated/incarnation.js';
import type { Chance } from '../../../test-kit/testing/simulated/random.js';
import type { ClusterPort, RequestOptions } from '../../../transport/etcd-api/cluster-port.js';
import type { Answer, Request } from '../../../transport/ports/client-api.js';
import { must } from '../checks/failure.js';
import { judgeResponse } from '../checks/responses.js';
import { RightsJudge } from '../checks/rights.js';
import type { Cluster } from '../engine/cluster.js';
import { Draws } from './draws.js';

export interface UserCounts {
  responses: number;
  pages: number;
  watchers: number;
}

/** What the users of all sites share. */
export interface Crowd {
  readonly cluster: Cluster;
  readonly counts: UserCounts;
  /** The mean pause between two calls of one user. */
  readonly pause_ms: number;
  isStopped(): boolean;
}

export interface Place {
  readonly name: string;
  readonly port: Pick<ClusterPort, 'request' | 'watch'>;
  /** The users end with this process. */
  readonly incarnation: Incarnation;
  /** The revision before which history may be gone here. */
  compacted(): number;
  /** While this number stays the same, no response is older than an earlier one. Null: there is no such promise now. */
  connection(): number | null;
  /** Serializable reads are an exception to that. */
  readonly hasStaleReads: boolean;
}

export class Site {
  readonly chance: Chance;
  readonly draws: Draws;
  readonly rights: RightsJudge;
  #running = 0;
  /** The highest revision in a response so far. */
  #shown = 0;

  constructor(
    readonly crowd: Crowd,
    readonly place: Place,
  ) {
    const { world, truth } = crowd.cluster;
    this.chance = world.chance.fork();
    this.draws = new Draws(this.chance, truth.model, place.name);
    this.rights = new RightsJudge(truth.auth);
  }

  /** Every user has finished its last turn. */
  get isDone(): boolean {
    return this.#running === 0;
  }

  /** Starts a user, who takes turns until the crowd is stopped. */
  repeat(turn: () => Promise<unknown>): void {
    const run = async (): Promise<void> => {
      while (!this.crowd.isStopped()) {
        await this.rest();
        await turn();
      }
      this.#running--;
    };
    this.#running++;
    run().catch((error: unknown) => this.#fail(error));
  }

  rest(pause_ms = 2 * this.crowd.pause_ms * this.chance.fraction()): Promise<void> {
    return new Promise((resolve) => this.place.incarnation.clock.setTimeout(resolve, pause_ms));
  }

  async ask(
    request: Request,
    timeout_ms = this.chance.pick([200, 1_500, 1_500]),
    options: Partial<RequestOptions> = {},
  ): Promise<Answer> {
    const { cluster, counts } = this.crowd;
    const { world, truth } = cluster;
    const asked = { at: this.place.name, request, asked_ms: world.now_ms(), committed: truth.state.revision };
    const how = { principal: ANONYMOUS, timeout_ms, ...options };
    const judgeRevision = this.expectNoOlder({ request });
    const answer = await this.place.port.request(request, how).catch((error: unknown): Answer => {
      if (!(error instanceof QuorateError)) throw error;
      return { ok: false, error };
    });
    if (answer.ok) counts.responses++;
    this.judge(() => judgeResponse(truth, asked, answer));
    if (!('result' in answer) || !request.op.startsWith('kv.')) return answer;
    const { revision } = answer.result.body as { readonly revision: number };
    if (!this.place.hasStaleReads) this.judge(() => judgeRevision(revision));
    this.#shown = Math.max(this.#shown, revision);
    return answer;
  }

  /** Returns the check for the revision of a response to something that is asked now. */
  expectNoOlder(asked: Record<string, unknown>): (revision: number) => void {
    const { place } = this;
    const shown = this.#shown;
    const connection = place.connection();
    return (revision) => {
      const isPromised = connection !== null && connection === place.connection();
      must(!isPromised || revision >= shown, 'a site never goes back', { at: place.name, ...asked, revision, shown });
    };
  }

  judge(check: () => void): void {
    try {
      check();
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    if (this.place.incarnation.state !== 'over') this.crowd.cluster.fail(error);
  }
}

/** The result of a request for that operation, if it has succeeded. */
export function resultIn<Op extends Operation>(answer: Answer, op: Op): ResultBody<Op> | undefined {
  return 'result' in answer && answer.result.op === op ? (answer.result.body as ResultBody<Op>) : undefined;
}

/** Repeats a write that is harmless to repeat, until it is done. */
export async function insist(site: Site, request: Request): Promise<void> {
  for (;;) {
    const answer = await site.ask(request);
    if (answer.ok || isError(answer.error, 'LeaseExist')) return;
    await site.rest();
  }
}
