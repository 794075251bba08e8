/** A node's services: objects without a lifecycle, which are built once and given to the actors and the handlers. */
import type { Subcode } from '../../../common/log-codes.js';
import { Tokens } from './tokens.js';
import { ClusterTime } from './cluster-time.js';
import { Rates } from './rates.js';
import type { NodePorts, NodeSettings } from '../ports.js';
import { NatsProblems } from './nats-problems.js';
import { createLogThrottle, type LogThrottle } from '../logging/log-throttle.js';
import { TrafficCounter } from './traffic-counter.js';
import { RequestLog } from './request-log.js';

export interface NodeServices {
  readonly started_ms: number;
  readonly time: ClusterTime;
  readonly tokens: Tokens;
  readonly rates: Rates;
  readonly traffic: TrafficCounter;
  readonly nats: NatsProblems;
  readonly logs: RequestLogs;
  readonly requestLog: RequestLog;
}

type Fields = Record<string, unknown>;

/** Log lines that a client can cause as often as it likes, so each is throttled. */
interface RequestLogs {
  /** Unforeseen errors in decoding or answering a request. */
  readonly failed: LogThrottle<unknown>;
  /** A request was dropped for its reply subject. */
  readonly misdirected: LogThrottle<Fields>;
  /** A write does not fit in the quota. That can happen before the quota counts as full. */
  readonly overQuota: LogThrottle<Fields>;
  readonly prefixFull: LogThrottle<Fields>;
  readonly leasesFull: LogThrottle<Fields>;
}

export function createServices(
  ports: NodePorts,
  settings: Pick<NodeSettings, 'token_ttl_ms' | 'slow_thresholds'>,
): NodeServices {
  const { clock, logger, secrets, kv, vitals } = ports;
  const eachMinute = (what: string, kinds_max = 1, more?: { subcode: Subcode }): LogThrottle<Fields> =>
    createLogThrottle<Fields>(clock, (fields, times) => logger.warn(what, { ...fields, times, ...more }), {
      quiet_ms: 60_000,
      kinds_max,
    });
  const time = new ClusterTime(clock);
  const tokens = new Tokens({ secrets, kv, clock: time }, settings.token_ttl_ms);
  return {
    started_ms: clock.now_ms(),
    time,
    tokens,
    requestLog: new RequestLog(
      { clock, logger, delays: vitals.delays, identify: tokens.identify },
      settings.slow_thresholds,
    ),
    rates: new Rates(ports, eachMinute('request rejected by a rule in the limits file', 16)),
    traffic: new TrafficCounter(clock),
    nats: new NatsProblems(clock, logger),
    logs: {
      failed: createLogThrottle<unknown>(clock, (error, times) => logger.error('request failed', { error, times })),
      misdirected: eachMinute('requests dropped: their reply subject is not allowed'),
      overQuota: eachMinute('write rejected: database quota exceeded', 1, { subcode: 'quota-exceeded' }),
      prefixFull: eachMinute('write rejected: its prefix is full', 8),
      leasesFull: eachMinute('lease rejected: too many leases'),
    },
  };
}
