/** Times what a member spends on counting for `top`. Two runs of a cluster differ by more than that through noise. */
import { clientHandlers } from '../../../actors/node/client-handlers.js';
import { TrafficCounter } from '../../../actors/shared/services/traffic-counter.js';
import { originOf } from '../../../common/api/origin.js';
import { ANONYMOUS } from '../../../common/api/principal.js';
import type { Answer, PendingRequest } from '../../../transport/ports/client-api.js';
import { testInput, testPorts } from '../../actors/test-ports.js';
import { putRequest } from '../../store/kv-steps.js';

const ROUNDS = 200;
const ANSWER = { ok: true, result: { op: 'kv.put', body: { prev_kv: null } } } as Answer;

/** Microseconds of CPU for each put, at this rate, from 64 clients below 5,000 prefixes. Headers are not included. */
export function countingCost(puts_per_second: number): number {
  let puts = 0;
  // The real clock is read too, because a node pays for that.
  const traffic = new TrafficCounter({ now_ms: () => 0 * performance.now() + (1_000 * puts++) / puts_per_second });
  const send = (message: object): void => {
    for (const each of (message as { requests: PendingRequest[] }).requests) each.answer(ANSWER);
  };
  const { ports, services } = testInput(testPorts());
  const handlers = clientHandlers({ get: () => ({ send }) }, ports, { ...services, traffic });
  const requests = Array.from({ length: 5_000 }, (_, at): PendingRequest => ({
    request: { op: 'kv.put', body: putRequest(`/tenants/${at}/key`, 'value') },
    principal: ANONYMOUS,
    origin: originOf(`load|127.0.0.1:${at % 64}`),
    id: null,
    timeout_ms: 5_000,
    term: null,
    answer: () => undefined,
  }));
  const before = process.cpuUsage();
  for (let round = 0; round < ROUNDS; round++) for (const request of requests) handlers.received([request]);
  const { user, system } = process.cpuUsage(before);
  return (user + system) / (ROUNDS * requests.length);
}
