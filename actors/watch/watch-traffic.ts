/** Adds watchers and their events to the traffic of their clients. */
import type { Principal } from '../../common/api/principal.js';
import { eventsBytes } from '../../common/api/sizes.js';
import type { WatchCreate, WatchResponse } from '../../common/api/watch-types.js';
import type { Source } from '../traffic/flow-table.js';
import { sourceOf } from '../traffic/traffic-counter.js';
import type { Hub } from './hub-state.js';
import type { Session, WatcherRecord } from './session.js';

/** Of more watchers than these, a sample is counted: for one response, and for one report. */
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
  { traffic }: Hub,
  session: Session,
  { watch_ids, events }: Pick<WatchResponse, 'watch_ids' | 'events'>,
): void {
  const bytes = eventsBytes(events);
  const weight = bytes === 0 ? 0 : traffic.sample(bytes * watch_ids.length);
  if (weight === 0) return;
  const stride = Math.max(1, watch_ids.length / RECEIVERS_MAX);
  if (stride > 1) traffic.markEstimated();
  for (let at = traffic.draw() * stride; at < watch_ids.length; at += stride) {
    const watcher = session.watchers.get(watch_ids[Math.floor(at)] as number);
    if (watcher !== undefined) traffic.loadOf(sourceOfWatcher(watcher)).bytes_out += weight * stride * bytes;
  }
}

export function* sampleWatchers({ sessions, traffic }: Hub): Iterable<readonly [Source, number]> {
  const all = [...sessions.values()];
  const weight = Math.ceil(all.reduce((sum, { watchers }) => sum + watchers.size, 0) / REPORTED_MAX);
  for (const { watchers } of all)
    for (const watcher of watchers.values()) if (traffic.draw() * weight < 1) yield [sourceOfWatcher(watcher), weight];
}
