/** Lets a client in a node's own process reach that node without the two trips through the NATS server. */
import type { Service } from '../client-api/service-discovery.js';
import type { LocalRequest } from '../ports/link.js';
import { watchSubject } from '../subjects.js';
import type { Receiver } from './inbound.js';

/**
 * Takes a batch if NATS could deliver it to one of these services. [safety] Its bytes, headers and term pass the
 * same checks as any client's, so a retry through NATS is recognised. Neither side runs on the other's stack.
 */
export function receiveLocal(
  { self, handler, link }: Receiver,
  services: Iterable<Service>,
  request: LocalRequest,
): boolean {
  if (!link.connected) return false;
  const { subject, body, headers } = request;
  for (const { plan, endpoints } of services) {
    const served = endpoints.get(subject);
    if (served?.endpoint !== 'batch') continue;
    const { tally } = served;
    tally.messages += 1;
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
