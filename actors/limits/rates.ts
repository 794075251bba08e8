/** A member's meters for the rules in force, and its count of watchers. Requests and the watch hub share them. */
import type { QuorateError } from '../../common/api/errors.js';
import { rulesOf } from '../../common/api/limit-rules.js';
import type { Principal } from '../../common/api/principal.js';
import type { KeyRange } from '../../common/api/watch-types.js';
import type { Meter } from '../../machines/limits/meter.js';
import { meterOf, Meters } from '../../machines/limits/meters.js';
import type { NodePorts } from '../ports.js';

interface Watcher {
  readonly principal: Principal;
  readonly bundle: { readonly ranges: readonly KeyRange[] };
}

export class Rates {
  /** The open watchers, which are counted again when the rules change. */
  watchers: () => Iterable<Watcher> = () => [];
  #meters: Meters | null = null;
  readonly #counted = new Map<Watcher, readonly Meter[]>();

  constructor(
    private readonly ports: Pick<NodePorts, 'clock' | 'kv' | 'limits'>,
    private readonly log: { note(kind: string, reason: string): void; tick(): void },
  ) {}

  get meters(): Meters {
    const rules = rulesOf(this.ports);
    if (this.#meters?.rules === rules) return this.#meters;
    this.#meters = new Meters(rules);
    this.#counted.clear();
    for (const watcher of this.watchers()) this.addWatcher(watcher);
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

  refusalOfWatcher(principal: Principal, ranges: readonly KeyRange[]): QuorateError | null {
    const full = this.#watcherMeters(principal, ranges).find(({ open, limit }) => open >= limit);
    return full === undefined ? null : this.refuse(full);
  }

  addWatcher(watcher: Watcher): void {
    const meters = this.#watcherMeters(watcher.principal, watcher.bundle.ranges);
    for (const meter of meters) meter.open++;
    if (meters.length > 0) this.#counted.set(watcher, meters);
  }

  removeWatcher(watcher: Watcher): void {
    for (const meter of this.#counted.get(watcher) ?? []) meter.open--;
    this.#counted.delete(watcher);
  }

  #watcherMeters(principal: Principal, ranges: readonly KeyRange[]): readonly Meter[] {
    const { meters, ports } = this;
    if (meters.isEmpty || principal.type === 'member') return [];
    const scopes = new Set([...meters.ofUser(ports.kv, principal), ...ranges.flatMap((each) => meters.ofRange(each))]);
    return Array.from(scopes, (scope) => meterOf(scope, 'watchers', ports.clock.now_ms()));
  }
}
