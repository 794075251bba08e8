/**
 * Counts each client's traffic at this member over the last seconds, for `quoratectl top` (flow-table.ts). Under load
 * it counts only a random sample, and multiplies each sampled request by a *weight*: the number of requests that it
 * represents. It has no timer: a period ends when the counter is next used.
 */
import { readOrigin } from '../../../common/api/origin.js';
import { fromName } from '../../../common/api/ranges.js';
import type { Clock } from '../../../common/base/clock.js';
import { limits } from '../../../common/limits.js';
import { printable } from '../../../common/text/escaping.js';
import { addLoad, type Load, totalOf } from '../../../common/traffic/load.js';
import { prefixOf } from '../../../common/traffic/prefixes.js';
import { clientOf, type MemberTraffic } from '../../../common/traffic/top.js';
import type { PendingRequest } from '../../../transport/ports/client-api.js';
import { FlowTable, type Source } from './flow-table.js';

/** Rates are those of the current period and the one before. */
const PERIOD_MS = 5_000;
/** In each period, this many requests all count. Of the next this many, every second counts, then every third. */
const EXACT_MAX = 1_000;
/** A request's chance to be sampled grows with each multiple of this size, so a huge response is never missed. */
const LARGE_BYTES = 8 * 1024;

export const sourceOf = (
  { origin = '', principal }: Pick<PendingRequest, 'origin' | 'principal'>,
  range: Parameters<typeof prefixOf>[0] | undefined,
): Source => ({
  origin,
  user: principal.type === 'user' ? principal.name : '',
  prefix: range === undefined ? '' : prefixOf(range),
});

/** The open watchers, or a sample in which each counts as `weight` watchers. */
export type WatcherSample = readonly (readonly [source: Source, weight: number])[];

export class TrafficCounter {
  #seed = 1;
  /** A number from 0 to 1, from a linear congruential generator. The node's `random` is too slow for each request. */
  readonly draw = (): number => {
    this.#seed = (Math.imul(this.#seed, 1_664_525) + 1_013_904_223) | 0;
    return this.#seed / 2 ** 32 + 0.5;
  };
  #current = new FlowTable(this.draw);
  #previous: FlowTable | null = null;
  #began_ms: number;
  /** The requests of the current period, sampled or not. */
  #seen = 0;

  constructor(private readonly clock: Pick<Clock, 'now_ms'>) {
    this.#began_ms = clock.now_ms();
  }

  /** The weight of a request of this size, or 0 if it is not in the sample. */
  sample(bytes: number): number {
    this.#advance();
    this.#seen++;
    const weight = Math.ceil(this.#seen / EXACT_MAX / Math.max(1, bytes / LARGE_BYTES));
    if (weight === 1) return 1;
    this.markEstimated();
    return this.draw() * weight < 1 ? weight : 0;
  }

  markEstimated(): void {
    this.#current.isEstimated = true;
  }

  /** The load to add to, after `sample`. */
  loadOf(source: Source): Load {
    return this.#current.loadOf(source);
  }

  /** The flows of one user, or of all users if that is null. */
  report(user: string | null, watchers: WatcherSample = []): MemberTraffic {
    const window_ms = Math.max(1_000, this.#advance() + (this.#previous === null ? 0 : PERIOD_MS));
    const shows = (source: Source): boolean => user === null || source.user === user;
    const sum = new FlowTable(this.draw);
    for (const table of this.#previous === null ? [this.#current] : [this.#previous, this.#current]) {
      sum.isEstimated ||= table.isEstimated;
      for (const { source, load } of table.flows.values()) {
        if (shows(source)) addLoad(sum.loadOf(source), load, 1_000 / window_ms);
      }
    }
    for (const [source, weight] of watchers) {
      sum.isEstimated ||= weight > 1;
      if (shows(source)) sum.loadOf(source).watchers += weight;
    }
    sum.thin(limits.traffic_flows_reported_max);
    const flows = Array.from(sum.flows.values(), ({ source, load }) => ({
      user: source.user,
      ...readOrigin(source.origin),
      prefix: fromName(source.prefix),
      ...load,
    }));
    return { window_ms, estimated: sum.isEstimated, own_only: user !== null, flows };
  }

  /** A field for the log: the client that has most of `figureOf`. Undefined if no client has more than half. */
  topClient(figureOf: (load: Load) => number): { top_client: string } | undefined {
    const { flows } = this.report(null);
    const half = figureOf(totalOf(flows)) / 2;
    const clients = Map.groupBy(flows, (flow) => clientOf({ ...flow, connection: '' }));
    const [client] = [...clients].find(([, own]) => figureOf(totalOf(own)) > half) ?? [];
    return client === undefined ? undefined : { top_client: printable(client) };
  }

  /** Starts a new period if the current one is over. Returns the age of the current period. */
  #advance(): number {
    const age_ms = this.clock.now_ms() - this.#began_ms;
    if (age_ms < PERIOD_MS) return age_ms;
    this.#previous = age_ms < 2 * PERIOD_MS ? this.#current : new FlowTable(this.draw);
    this.#current = new FlowTable(this.draw);
    this.#began_ms += age_ms - (age_ms % PERIOD_MS);
    this.#seen = 0;
    return age_ms % PERIOD_MS;
  }
}
