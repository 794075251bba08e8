/** Times the code that 1,000 rules add to a call. Runs of a cluster differ by more than these costs. */
import { RateGate } from '../../../actors/requests/limits/rate-gate.js';
import { SizeLimits } from '../../../actors/requests/limits/size-limits.js';
import { defaultPut, defaultRange } from '../../../common/api/default-requests.js';
import { LIMIT_NAMES, LimitRules } from '../../../common/api/limit-rules.js';
import { ANONYMOUS } from '../../../common/api/principal.js';
import { PrefixCounts } from '../../../store/state/prefix-sizes.js';
import { type Answer, type PendingRequest, type Request, respond } from '../../../transport/ports/client-api.js';
import { testInput, testPorts } from '../../actors/test-ports.js';
import { manualClock } from '../../client/manual-clock.js';
import type { Plan } from '../cases.js';
import { median } from '../measure.js';
import { keyAt } from '../tasks.js';

const [RULES, MEMBERS, TURNS, CALLS] = [1_000, 3, 7, 50_000];
const ignore = (): void => undefined;

/** Microseconds of CPU for each call. Each key matches one rule, which has every limit. */
export async function rulesCost(operation: 'put' | 'get', plan: Plan): Promise<number> {
  const values = Object.fromEntries(LIMIT_NAMES.map((name) => [name, 1e12]));
  const patterns = Array.from({ length: RULES }, (_, n) => keyAt(10 * n).slice(0, -1));
  const rules = new LimitRules(patterns.map((pattern) => ({ kind: 'prefix', pattern, values })));
  const clock = { ...manualClock(), now_ms: () => performance.now() };
  const ports = { ...testPorts({ clock }), limits: { rules, error: '' } };
  await ports.kv.open('state');
  const { services } = testInput(ports);
  const value = new Uint8Array(plan.value_bytes);
  const body = { kvs: [{ key: Buffer.from(keyAt(0)), value }], prev_kv: null };
  const answer = { ok: true, result: { op: operation === 'put' ? 'kv.put' : 'kv.range', body } } as unknown as Answer;
  const calls = Array.from({ length: RULES }, (_, n): PendingRequest => {
    const key = Buffer.from(keyAt(10 * n));
    const request: Request =
      operation === 'put'
        ? { op: 'kv.put', body: { ...defaultPut(key), value } }
        : { op: 'kv.range', body: defaultRange(key) };
    return { request, principal: ANONYMOUS, id: null, timeout_ms: 1_000, term: null, answer: ignore };
  });

  const [gate, exits] = [new RateGate(ports, services.rates, ignore), { admit: ignore, reject: ignore }];
  const [sizeLimits, counts] = [new SizeLimits(), new PrefixCounts(rules)];
  const rules_us = time_us(calls, (pending) => {
    if (gate.pass(pending, exits, clock.now_ms())) respond(pending, answer);
    if (pending.request.op !== 'kv.put') return;
    const size = sizeLimits.check(ports, pending);
    if (size?.error === null) size.release();
    for (let member = 0; member < MEMBERS; member++) counts.add(pending.request.body.key, value.length, 0);
  });
  await ports.kv.close();
  return rules_us;
}

function time_us(calls: readonly PendingRequest[], run: (pending: PendingRequest) => void): number {
  const turn = (): number => {
    const before = process.cpuUsage();
    for (let done = 0; done < CALLS; done += calls.length) calls.forEach(run);
    const { user, system } = process.cpuUsage(before);
    return (user + system) / CALLS;
  };
  return median(Array.from({ length: TURNS }, turn));
}
