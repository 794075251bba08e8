/** A member's meters for the rules in force, and what its watchers use of them. Requests and the watch hub share it. */
import { eventsCost } from '../../common/api/cost.js';
import type { QuorateError } from '../../common/api/errors.js';
import { rulesOf } from '../../common/api/limit-rules.js';
import type { Principal } from '../../common/api/principal.js';
import type { KeyRange, WatchEvent } from '../../common/api/watch-types.js';
import type { Meter } from '../../machines/limits/meter.js';
import { meterOf, Meters, watchMeterOf } from '../../machines/limits/meters.js';
import type { NodePorts } from '../ports.js';
import { costsByKey, pairsOf, paysByKey } from './charges.js';

interface Watcher {
  readonly principal: Principal;
  readonly bundle: { readonly ranges: readonly KeyRange[] };
}

/** The meters of a watcher's user and prefixes. */
interface WatcherMeters {
  readonly watchers: readonly Meter[];
  readonly bytes: readonly Meter[];
  /** A watcher that begins in the past counts as one read. Empty once that is paid. */
  reads: readonly Meter[];
}

/** A watcher that is held back gets its events in portions of this share of a second's bytes. */
const PORTION_SHARE = 1 / 4;

export class Rates {
  /** The open watchers, which are counted again when the rules change. */
  watchers: () => Iterable<Watcher> = () => [];
  #meters: Meters | null = null;
  readonly #counted = new Map<Watcher, WatcherMeters>();

  constructor(
    private readonly ports: Pick<NodePorts, 'clock' | 'kv' | 'limits'>,
    private readonly log: { note(kind: string, reason: string): void; tick(): void },
  ) {}

  get meters(): Meters {
    const rules = rulesOf(this.ports);
    if (this.#meters?.rules === rules) return this.#meters;
    this.#meters = new Meters(rules);
    this.#counted.clear();
    for (const watcher of this.watchers()) this.addWatcher(watcher, false);
    return this.#meters;
  }

  tick(now_ms: number): void {
    this.meters.sweep(now_ms);
    this.log.tick();
  }

  refuse(meter: Meter): QuorateError {
    const error = meter.refuse(this.ports.clock.now_ms());
    this.log.note(error.message, error.message);
    return error;
  }

  /** A watcher that a rate of 0 would hold back for ever is refused too. */
  refusalOfWatcher(principal: Principal, ranges: readonly KeyRange[], beginsInPast: boolean): QuorateError | null {
    const meters = this.#metersOf(principal, ranges, beginsInPast);
    if (meters === null) return null;
    const full =
      meters.watchers.find(({ open, limit }) => open >= limit) ??
      [...meters.bytes, ...meters.reads].find(({ limit }) => limit === 0);
    return full === undefined ? null : this.refuse(full);
  }

  addWatcher(watcher: Watcher, beginsInPast: boolean): void {
    const meters = this.#metersOf(watcher.principal, watcher.bundle.ranges, beginsInPast);
    if (meters === null) return;
    for (const meter of meters.watchers) meter.open++;
    this.#counted.set(watcher, meters);
  }

  removeWatcher(watcher: Watcher): void {
    for (const meter of this.#counted.get(watcher)?.watchers ?? []) meter.open--;
    this.#counted.delete(watcher);
  }

  get limitsWatchers(): boolean {
    return this.#counted.size > 0;
  }

  /** Whether the watcher must wait for a rate before it is sent more. */
  holdsBack(watcher: Watcher): boolean {
    const meters = this.#counted.get(watcher);
    if (meters === undefined) return false;
    const now_ms = this.ports.clock.now_ms();
    const isEmpty = (meter: Meter): boolean => !meter.hasTokens(now_ms);
    return meters.bytes.some(isEmpty) || meters.reads.some(isEmpty);
  }

  /** The most bytes to read from the store for the watcher at once. */
  portionOf(watcher: Watcher): number {
    const limits = this.#counted.get(watcher)?.bytes.map(({ limit }) => limit) ?? [];
    return Math.ceil(PORTION_SHARE * Math.min(...limits));
  }

  chargeFirstRead(watcher: Watcher): void {
    const meters = this.#counted.get(watcher);
    if (meters === undefined) return;
    for (const meter of meters.reads) meter.charge(1, this.ports.clock.now_ms());
    meters.reads = [];
  }

  chargeUnsent(watcher: Watcher, bytes: number): void {
    for (const meter of this.#counted.get(watcher)?.bytes ?? []) meter.charge(bytes, this.ports.clock.now_ms());
  }

  /** Each receiver pays for the events. All receivers watch the same ranges. */
  chargeEvents(receivers: readonly Watcher[], events: readonly WatchEvent[]): void {
    const times = new Map<Meter, number>();
    for (const watcher of receivers) {
      for (const meter of this.#counted.get(watcher)?.bytes ?? []) times.set(meter, (times.get(meter) ?? 0) + 1);
    }
    if (times.size === 0) return;
    const isOneRange = receivers[0]?.bundle.ranges.length === 1;
    const byKey = [...times.keys()].filter((meter) => paysByKey(meter, isOneRange));
    const own = byKey.length === 0 ? null : costsByKey(rulesOf(this.ports), byKey, [pairsOf(events)]);
    const all = eventsCost(events);
    for (const [meter, count] of times) meter.charge(count * (own?.get(meter) ?? all), this.ports.clock.now_ms());
  }

  /** Null if no rule concerns the watcher. */
  #metersOf(principal: Principal, ranges: readonly KeyRange[], beginsInPast: boolean): WatcherMeters | null {
    const { meters, ports } = this;
    if (meters.isEmpty || principal.type === 'member') return null;
    const ofRanges = ranges.flatMap((range) => meters.ofRange(range, principal));
    const scopes = [...new Set([...meters.ofUser(ports.kv, principal), ...ofRanges])];
    if (scopes.length === 0) return null;
    const now_ms = ports.clock.now_ms();
    return {
      watchers: scopes.map((scope) => meterOf(scope, 'watchers', now_ms)),
      bytes: scopes.map((scope) => watchMeterOf(scope, 'read-bytes-per-second', now_ms)),
      reads: beginsInPast ? scopes.map((scope) => watchMeterOf(scope, 'reads-per-second', now_ms)) : [],
    };
  }
}
