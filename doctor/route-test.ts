/** Finds the routes between NATS servers on which requests wait. */
import { outlastsPings } from '../common/network/neighbours.js';
import type { ClientLink } from '../transport/ports/link.js';
import { memberSubject, nobodySubject } from '../transport/subjects.js';
import { realClock } from '../server/process/clock.js';
import { Questions } from './questions.js';
import type { CongestedRoute } from './rules/examination.js';
import { runningMembers } from './running-members.js';

/**
 * Queries each member through each server. If a member responds promptly through one server, the member is not the
 * cause of a delay through another.
 */
export class RouteTest {
  readonly congested: CongestedRoute[] = [];
  readonly #questions: ReadonlyMap<ClientLink, Questions>;
  readonly #tested = new Set<string>();

  constructor(
    private readonly links: readonly ClientLink[],
    cluster: string,
    private readonly root: string,
  ) {
    this.#questions = new Map(links.map((link) => [link, new Questions(link)]));
    for (const link of links) void runningMembers(link, cluster, root).then((names) => this.#testAll(names));
  }

  end(): void {
    for (const questions of this.#questions.values()) questions.end();
  }

  #testAll(names: readonly string[]): void {
    for (const name of names) {
      if (this.#tested.has(name)) continue;
      this.#tested.add(name);
      for (const link of this.links) this.#test(name, link).catch(() => undefined);
    }
  }

  async #test(member: string, link: ClientLink): Promise<void> {
    const arrival = this.#status(member, link);
    arrival.catch(() => undefined);
    const { nats_server, via } = await Promise.any(this.links.map((each) => this.#status(member, each)));
    const pingBothEnds = () => Promise.all([this.#status(member, via), link.check?.()]);
    if (!(await outlastsPings(realClock, arrival, pingBothEnds))) return;
    // With a wildcard subscriber, a lost route is silent too, so only a late response proves that the route exists.
    if ((await this.#questions.get(link)?.findSubscriber(nobodySubject(this.root))) !== 'none') await arrival;
    this.congested.push({ member, from: link.server ?? '', to: nats_server?.address ?? via.server ?? '' });
  }

  async #status(member: string, via: ClientLink) {
    const subject = memberSubject(this.root, member, 'maintenance.status');
    const reply = await this.#questions.get(via)?.request('maintenance.status', {}, { subject });
    if (reply?.body === undefined) throw new Error(`${member} returned no status`);
    return { nats_server: reply.body.nats_server, via };
  }
}
