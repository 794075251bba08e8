/**
 * Logs slow requests, and at the debug level every request.
 *
 * Slow requests are grouped by operation, longest phase and client. Each group logs only its worst request per period.
 *
 * One expensive request can slow many cheap requests, whose lines would crowd out the line that shows the cause. So
 * expensive requests have a throttle of their own, which ranks them by cost and not by duration.
 *
 * A line is written at a later tick. It reports the event loop's stalls, and a stall is measured only once it is over.
 */
import { KEY_COST_BYTES } from '../../../common/api/cost.js';
import { isHeaderProbe } from '../../../common/api/default-requests.js';
import { errors, isOverload, type QuorateError, withoutDetail } from '../../../common/api/errors.js';
import { readOrigin } from '../../../common/api/origin.js';
import type { Principal } from '../../../common/api/principal.js';
import type { Phase } from '../../../common/api/trace.js';
import { fromText } from '../../../common/base/bytes.js';
import type { Clock } from '../../../common/base/clock.js';
import type { DelayHistory, Delays } from '../../../common/base/delay-history.js';
import { allDeclarations, shownKeys, sizes } from '../../../common/operations/registry.js';
import { printable, shownBytes } from '../../../common/text/escaping.js';
import { clientOf } from '../../../common/traffic/top.js';
import type { FinishedRequest, Request } from '../../../transport/ports/client-api.js';
import { answerCost, requestBytes, resultBytes } from '../../../transport/ports/message-size.js';
import { createLogThrottle, type LogThrottle } from '../logging/log-throttle.js';
import type { Logger, SlowThresholds } from '../ports.js';
import { isHousekeeping } from './housekeeping.js';

/** The same as etcd's. */
export const DEFAULT_THRESHOLDS: SlowThresholds = { apply_ms: 100, request_ms: 300 };
/** The bounds of each of the two throttles: one for cheap requests, and one for expensive requests. */
const GROUPS = { quiet_ms: 10_000, kinds_max: 8 };
const EXPENSIVE_BYTES = 256 * 1024;

/** These are never logged as slow. `Lock` and `Campaign` are etcd's names, and a watch has no such declaration. */
const WAITS_ON_PURPOSE: ReadonlySet<string> = new Set([
  ...allDeclarations.filter(({ blocks, slow }) => blocks === true || slow === true).map(({ name }) => name),
  ...['Lock', 'Campaign', 'watch.create'],
]);

const CAUSES: Readonly<Record<Phase, string>> = {
  queue: 'waited in the request queue',
  rate_limit: 'waited for a rate limit',
  raft: 'waited for other members, or for NATS',
  apply: 'waited for entries to be applied',
  read: 'waited for the store',
  forward: 'waited for the cluster after being forwarded',
  copy: "waited for the replica's copy to catch up",
};

interface SlowRequest {
  readonly fields: Record<string, unknown>;
  /** The longest of its phases. */
  readonly phase: Phase;
  readonly isExpensive: boolean;
  /** When the request arrived, or the start of a stall during which it may have arrived. */
  readonly from_ms: number;
  readonly to_ms: number;
}

interface RequestLogParts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly delays?: DelayHistory | undefined;
  /** Resolves a token to its user. Only a member can do that. */
  readonly identify?: (principal: Principal) => Principal;
}

export class RequestLog {
  readonly #expensive: LogThrottle<SlowRequest>;
  readonly #cheap: LogThrottle<SlowRequest>;

  constructor(
    private readonly parts: RequestLogParts,
    private readonly thresholds = DEFAULT_THRESHOLDS,
  ) {
    this.#expensive = createLogThrottle(parts.clock, (slow, times) => this.#write(slow, times), GROUPS);
    this.#cheap = createLogThrottle(parts.clock, (slow, times) => this.#write(slow, times), GROUPS);
  }

  note(finished: FinishedRequest): void {
    const { clock, logger, delays } = this.parts;
    const { trace, principal } = finished;
    if (principal?.type === 'member') return;
    const to_ms = clock.now_ms();
    const spent_ms = trace.end(to_ms);
    logger.debug?.('request', this.#fieldsOf(finished, to_ms));
    const from_ms = delays?.earliestArrival(trace.arrived_ms) ?? trace.arrived_ms;
    const { request_ms, apply_ms } = this.thresholds;
    const isSlow = to_ms - from_ms > request_ms || spent_ms.apply + spent_ms.read > apply_ms;
    if (isSlow && !isExempt(finished)) this.#noteSlow(finished, longestOf(spent_ms), from_ms, to_ms);
  }

  /** Writes the lines that are due. */
  tick(now_ms: number): void {
    this.#expensive.tick(now_ms);
    this.#cheap.tick(now_ms);
  }

  /** Writes the lines that are still held back. */
  close(): void {
    this.tick(Infinity);
  }

  #noteSlow(finished: FinishedRequest, phase: Phase, from_ms: number, to_ms: number): void {
    const cost = costOf(finished);
    const isExpensive = cost >= EXPENSIVE_BYTES;
    const groups = isExpensive ? this.#expensive : this.#cheap;
    const op = operationOf(finished);
    // All probes share one group. Every waiting client sends them, so a group per client would use up the throttle.
    const group = op === 'probe' ? op : `${op} ${phase} ${readOrigin(finished.origin ?? '').name}`;
    groups.noteRanked(group, isExpensive ? cost : Math.round(to_ms - from_ms), () => {
      // How long the request may have waited in the socket during a stall.
      const unread = aboveZero({ unread_ms_max: finished.trace.arrived_ms - from_ms });
      const fields = { ...this.#fieldsOf(finished, to_ms), ...unread };
      return { fields, phase, isExpensive, from_ms, to_ms };
    });
  }

  #fieldsOf(finished: FinishedRequest, ended_ms: number): Record<string, unknown> {
    const { principal, trace } = finished;
    const user = principal && this.parts.identify?.(principal);
    return requestFields({ ...finished, principal: user ?? principal }, trace.end(ended_ms));
  }

  #write(slow: SlowRequest, times: number): void {
    const { clock, logger, delays } = this.parts;
    const during = delays?.between(slow.from_ms, slow.to_ms) ?? { event_loop_delay: 0, log_sync: 0, store_write: 0 };
    logger.warn(`slow request: ${causeOf(slow, during)}`, {
      code: 'slow-request',
      ...slow.fields,
      ...aboveZero({ ...during, ago: clock.now_ms() - slow.to_ms }, '_ms'),
      times,
      ...(isSlowByItself(slow) && { subcode: 'expensive-request' }),
    });
  }
}

/** Whether the request is never logged as slow: it waits on purpose, or is housekeeping that no application sent. */
function isExempt({ op, request, principal }: FinishedRequest): boolean {
  if (WAITS_ON_PURPOSE.has(op)) return true;
  if (request === undefined) return false;
  if (request.op === 'kv.compact') return request.body.physical;
  if ('wait_ms' in request.body) return request.body.wait_ms > 0;
  // Probes are housekeeping, but not exempt: a write waits in the client for its probe, and is then fast itself.
  if (request.op === 'kv.range') return false;
  return principal !== undefined && isHousekeeping({ request, principal });
}

const longestOf = (spent_ms: Readonly<Record<Phase, number>>): Phase =>
  (Object.keys(spent_ms) as Phase[]).reduce((longest, each) => (spent_ms[each] > spent_ms[longest] ? each : longest));

const isSlowByItself = ({ phase, isExpensive }: SlowRequest): boolean =>
  isExpensive && (phase === 'read' || phase === 'apply');

/** The request's own cost is checked first, because an expensive request may itself have stalled the event loop. */
function causeOf(slow: SlowRequest, during: Delays): string {
  const { phase, from_ms, to_ms } = slow;
  const took_ms = to_ms - from_ms;
  if (isSlowByItself(slow)) return 'it read or changed a lot of data';
  if (during.event_loop_delay > took_ms / 2) return 'the event loop was blocked, or the process was paused';
  // A third is enough, because a write may also wait for the sync that precedes its own.
  if (during.log_sync > took_ms / 3 && (phase === 'raft' || phase === 'apply'))
    return 'the disk was slow to sync the Raft log';
  return CAUSES[phase];
}

/* ---- a line's fields. [safety] None may hold a value, a password or a token ---- */

const FIXED_TEXTS: ReadonlySet<string> = new Set(Object.values(errors).map(({ message }) => message));

const isProbe = (request?: Request): boolean => request?.op === 'kv.range' && isHeaderProbe(request.body);

const operationOf = ({ op, request }: FinishedRequest): string => (isProbe(request) ? 'probe' : op);

/** Sizes and phases of 0 are left out. */
export function requestFields(finished: FinishedRequest, spent_ms: Readonly<Record<Phase, number>>) {
  const { request, principal, origin, answer, trace } = finished;
  const { key, range_end } = (request && !isProbe(request) ? shownKeys(request) : finished.keys) ?? {};
  const result = answer && 'result' in answer ? answer.result : undefined;
  return {
    op: operationOf(finished),
    ...(key && { key: shownBytes(key) }),
    ...(range_end && range_end.length > 0 && { range_end: shownBytes(range_end) }),
    ...(request?.op === 'lease.revoke' && { lease: request.body.id }),
    client: printable(clientOf(readOrigin(origin ?? ''))),
    ...(principal?.type === 'user' && { user: shownBytes(fromText(principal.name)) }),
    outcome: answer?.ok === false ? outcomeOf(answer.error) : 'ok',
    took_ms: Math.round(Object.values(spent_ms).reduce((sum, each) => sum + each)),
    ...aboveZero(spent_ms, '_ms'),
    ...aboveZero({
      request_bytes: request ? requestBytes(request) : 0,
      response_bytes: answer ? resultBytes(answer) : 0,
      response_count: result ? sizes[result.op].rows(result.body) : 0,
      examined_bytes: trace.tally.examined_bytes + trace.tally.skipped_bytes,
      changed_keys: trace.changedKeys,
    }),
  };
}

/** The work that the request has caused, expressed in bytes as in common/api/cost.ts. */
function costOf({ request, answer, trace: { tally, changedKeys } }: FinishedRequest): number {
  const read_bytes = tally.skipped_bytes + Math.max(tally.examined_bytes, answer ? answerCost(answer) : 0);
  const written_bytes = request && answer?.ok ? requestBytes(request) + KEY_COST_BYTES * changedKeys : 0;
  return read_bytes + written_bytes;
}

function aboveZero(figures: Readonly<Record<string, number>>, suffix = ''): Record<string, number> {
  const rounded = Object.entries(figures).map(([name, figure]) => [name + suffix, Math.round(figure)] as const);
  return Object.fromEntries(rounded.filter(([, figure]) => figure > 0));
}

/** [safety] An error message that is not a fixed text may quote the request, so only its code is logged. */
function outcomeOf(error: QuorateError): string {
  if (isOverload(error)) return error.message;
  const { message, code } = withoutDetail(error);
  return FIXED_TEXTS.has(message) ? message : code;
}
