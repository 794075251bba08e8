/** Lets a client in a node's own process reach that node without the two trips through the NATS server. */
import type { Plan } from '../client-api/services.js';
import type { LocalRequest } from '../ports.js';
import { watchSubject } from '../subjects.js';
import type { Receiver } from './inbound.js';
import type { ServiceStats } from './service-stats.js';

export interface LocalReceiver extends Receiver {
  readonly stats: WeakMap<Plan, ServiceStats>;
}

/**
 * Takes a batch if NATS could deliver it to one of these services. [safety] Its bytes, headers and term pass the
 * same checks as any client's, so a retry through NATS is recognised. Neither side runs on the other's stack.
 */
export function receiveLocal(
  { self, handler, link, stats }: LocalReceiver,
  plans: Iterable<Plan>,
  request: LocalRequest,
): boolean {
  if (!link.connected) return false;
  const { subject, body, headers } = request;
  for (const plan of plans) {
    if (!plan.endpoints.includes('batch') || plan.subject('batch') !== subject) continue;
    const tally = stats.get(plan)?.tallyOf('batch');
    if (tally === undefined) return false;
    tally.unreported_local += 1;
    const reply = (answer: Uint8Array, given: ReadonlyMap<string, string>, session?: string): boolean => {
      const to = session === undefined ? undefined : watchSubject(self.cluster_name, self.member.name, session);
      queueMicrotask(() => request.answer({ subject: request.inbox, body: answer, headers: given, reply: to }));
      return true;
    };
    const header = (name: string): string => headers.get(name) ?? '';
    queueMicrotask(() =>
      handler.receive({ endpoint: 'batch', term: plan.term, tally, inbox: request.inbox, body, header, reply }),
    );
    return true;
  }
  return false;
}
