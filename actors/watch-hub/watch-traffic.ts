/** Counts the cost of watchers in their clients' traffic statistics, and against their rate limits. */
import type { Principal } from '../../common/api/principal.js';
import { eventsBytes } from '../../common/api/sizes.js';
import type { WatchCreate, WatchEvent, WatchResponse } from '../../common/api/watch-types.js';
import type { Source } from '../shared/services/flow-table.js';
import { sourceOf } from '../shared/services/traffic-counter.js';
import type { Hub } from './hub-state.js';
import type { Group, Session, WatcherRecord } from './session.js';
import { eventsCost, KEY_COST_BYTES } from '../../common/api/cost.js';

/** Above these numbers of watchers, in one response and in one report, only a sample is counted. */
const RECEIVERS_MAX = 4;
const REPORTED_MAX = 5_000;

const sourceOfWatcher = (watcher: WatcherRecord): Source => sourceOf(watcher, watcher.bundle.create.ranges[0]);

/** Creating a watcher counts as a read. */
export function countCreate({ traffic }: Hub, create: WatchCreate, principal: Principal, isRefused: boolean): void {
  const weight = traffic.sample(0);
  if (weight === 0) return;
  const load = traffic.loadOf(sourceOf({ origin: create.origin, principal }, create.ranges[0]));
  load.reads += weight;
  if (isRefused) load.refusals += weight;
}

export function countEvents(
  { traffic, rates }: Hub,
  session: Session,
  { watch_ids, events }: Pick<WatchResponse, 'watch_ids' | 'events'>,
): void {
  if (rates.limitsWatchers) {
    const receivers = watch_ids.flatMap((id) => session.watchers.get(id) ?? []);
    rates.chargeEvents(receivers, events);
  }
  const bytes = eventsBytes(events);
  const weight = bytes === 0 ? 0 : traffic.sample(bytes * watch_ids.length);
  if (weight === 0) return;
  const stride = Math.max(1, watch_ids.length / RECEIVERS_MAX);
  if (stride > 1) traffic.markEstimated();
  for (let at = traffic.draw() * stride; at < watch_ids.length; at += stride) {
    const watcher = session.watchers.get(watch_ids[Math.floor(at)] as number);
    if (watcher === undefined) continue;
    const load = traffic.loadOf(sourceOfWatcher(watcher));
    load.bytes_out += weight * stride * bytes;
    load.bytes_scanned += weight * stride * KEY_COST_BYTES * events.length;
  }
}

/**
 * Counts the bytes that a read scanned but did not send. Rate limits count only the watcher's own keys, and only for
 * history from before it was created. Otherwise other teams' writes could keep it from catching up.
 */
export function countUnsent(
  { traffic, rates }: Hub,
  { watchers, next, tally }: Group,
  sent: readonly WatchEvent[],
): void {
  const own_bytes = Math.max(0, tally.examined_bytes - eventsCost(sent));
  const bytes = own_bytes + tally.skipped_bytes;
  if (bytes === 0) return;
  for (const watcher of watchers) {
    const isRequested = watcher.initial !== null || next <= watcher.created_revision;
    if (isRequested) rates.chargeUnsent(watcher, own_bytes / watchers.length);
  }
  const [first] = watchers;
  const weight = traffic.sample(bytes);
  if (first !== undefined && weight > 0) traffic.loadOf(sourceOfWatcher(first)).bytes_scanned += weight * bytes;
}

export function* sampleWatchers({ sessions, polls, traffic }: Hub): Iterable<readonly [Source, number]> {
  const all = [...sessions.values()];
  const weight = Math.ceil(all.reduce((sum, { watchers }) => sum + watchers.size, polls.size) / REPORTED_MAX);
  for (const { watchers } of all)
    for (const watcher of watchers.values()) if (traffic.draw() * weight < 1) yield [sourceOfWatcher(watcher), weight];
  for (const poll of polls.all()) if (traffic.draw() * weight < 1) yield [sourceOf(poll, poll.ranges[0]), weight];
}
