/**
 * A simulated client API and the network in front of it. A request goes to one member, or to every serving leader, as
 * the queue groups of old and new terms both receive it. Requests and answers suffer the same faults as peer messages.
 */
import type { RequestId } from '../../../common/api/store-types.js';
import type { Term } from '../../../common/raft-types.js';
import { ANONYMOUS, type Principal } from '../../../common/api/principal.js';
import type {
  Answer,
  PendingRequest,
  ClientApi,
  ClientApiHandlers,
  Request,
} from '../../../transport/ports/client-api.js';
import { must } from '../checks/failure.js';
import type { Incarnation } from '../../../test-kit/testing/simulated/incarnation.js';
import type { Network } from '../faults/network.js';
import type { World } from '../../../test-kit/testing/simulated/world.js';
import { createClientApiCounter } from '../../../transport/client-api/metrics.js';

export interface Question {
  readonly request: Request;
  readonly id: RequestId | null;
  readonly timeout_ms: number;
  /** By default, it is anonymous. */
  readonly principal?: Principal;
}

/** The member and incarnation that answered. */
export interface Answerer {
  readonly name: string;
  readonly incarnation: Incarnation;
  /** The highest revision that this incarnation has answered anybody. */
  answered: number;
}

/** Every serving leader; a member that knows a leader; one member by name. */
export type Addressee = 'leader' | 'anyone' | { readonly member: string };

export type OnAnswer = (answer: Answer, by: Answerer, answeredBefore: number) => void;

export interface ClientNetwork {
  clientApi(name: string, incarnation: Incarnation): ClientApi;
  /** False if no member listens: the request was not even sent. */
  pending(to: Addressee, question: Question, onAnswer: OnAnswer): boolean;
  /** Whether a member serves as leader. */
  leads(name: string): boolean;
  /** Whether a member knows a leader and takes requests. */
  knowsLeader(name: string): boolean;
}

interface Endpoint extends Answerer {
  handlers: ClientApiHandlers | null;
  serving: boolean;
  knowsLeader: boolean;
  readonly terms: Set<Term>;
  open: number;
  emptied: (() => void)[];
}

/** The name by which partitions know the clients. */
export const clients = 'clients';

export function createClientNetwork(world: World, network: Network): ClientNetwork {
  const endpoints = new Map<string, Endpoint>();

  const deliver = (endpoint: Endpoint, term: Term | null, question: Question, onAnswer: OnAnswer): void => {
    const arrivals = network.deliveries(clients, endpoint.name);
    // Only its id keeps a change that arrives twice from being applied twice.
    const once = question.id === null && arrivals.length > 1;
    for (const delay_ms of once ? arrivals.slice(0, 1) : arrivals) {
      world.after(delay_ms, () =>
        endpoint.incarnation.reach(() => {
          if (endpoint.handlers === null) return;
          endpoint.open++;
          endpoint.handlers.received([pendingRequestOf(world, network, endpoint, term, question, onAnswer)]);
        }),
      );
    }
  };

  return {
    clientApi(name, incarnation) {
      const endpoint: Endpoint = {
        name,
        incarnation,
        answered: 0,
        handlers: null,
        serving: false,
        knowsLeader: false,
        terms: new Set(),
        open: 0,
        emptied: [],
      };
      endpoints.set(name, endpoint);
      return clientApiOf(endpoint);
    },
    pending(to, question, onAnswer) {
      const alive = [...endpoints.values()].filter(
        (endpoint) => endpoint.incarnation.state !== 'over' && endpoint.serving,
      );
      if (to === 'leader') {
        const leading = alive.flatMap((endpoint) => [...endpoint.terms].map((term) => ({ endpoint, term })));
        for (const { endpoint, term } of leading) deliver(endpoint, term, question, onAnswer);
        return leading.length > 0;
      }
      const able = alive.filter((endpoint) => (to === 'anyone' ? endpoint.knowsLeader : endpoint.name === to.member));
      if (able.length === 0) return false;
      deliver(world.chance.pick(able), null, question, onAnswer);
      return true;
    },
    knowsLeader: (name) => endpoints.get(name)?.knowsLeader ?? false,
    leads: (name) => (endpoints.get(name)?.terms.size ?? 0) > 0,
  };
}

function pendingRequestOf(
  world: World,
  network: Network,
  endpoint: Endpoint,
  term: Term | null,
  question: Question,
  onAnswer: OnAnswer,
): PendingRequest {
  let over = false;
  const answeredBefore = endpoint.answered;
  return {
    principal: ANONYMOUS,
    ...question,
    term,
    answer(answer) {
      if (endpoint.incarnation.state === 'over') return;
      must(!over, 'a request is answered once', { member: endpoint.name, op: question.request.op });
      over = true;
      if (answer.ok) endpoint.answered = Math.max(endpoint.answered, answer.header.revision);
      if (--endpoint.open === 0) for (const done of endpoint.emptied.splice(0)) done();
      world.note(question.request.op, answer.ok ? answer.header.revision : -1);
      for (const delay_ms of network.deliveries(endpoint.name, clients)) {
        world.after(delay_ms, () => onAnswer(answer, endpoint, answeredBefore));
      }
    },
  };
}

const clientApiOf = (endpoint: Endpoint): ClientApi => ({
  feed: { send: () => true, beat: () => true, interruptions: 0 },
  open: async (_self, handlers) => void (endpoint.handlers = handlers),
  findServing: () => Promise.resolve(null),
  serve: async () => void (endpoint.serving = true),
  noteLeader: (known) => void (endpoint.knowsLeader = known),
  requireClusterId: () => undefined,
  missLeader: () => undefined,
  lead: (term) => void endpoint.terms.add(term),
  retire: (term) => void endpoint.terms.delete(term),
  sendEchoes: () => undefined,
  counter: createClientApiCounter(),
  meters: { served: new Map(), streams_opened: 0, misdirected: 0, links: [] },
  drain() {
    endpoint.serving = false;
    return new Promise((done) => (endpoint.open === 0 ? done() : endpoint.emptied.push(done)));
  },
  close: async () => void (endpoint.handlers = null),
});
