/** What a chaos run is made of, and its usual forms. */
import { LAST_RELEASE, releasedIsMissing } from '../faults/released-build.js';
import { type CallerName, callers } from './callers/all.js';
import { type FaultName, faultOf, faults } from './faults/all.js';
import { canFillDisks } from './faults/disks.js';
import { recoveries, type RecoveryName } from './faults/recoveries.js';

export interface Plan {
  readonly seed: number;
  /** No fault begins after this time, except in the first `turns_min` turns of a round. */
  readonly seconds: number;
  readonly turns_min: number;
  /** In this last part of that time no process is restarted, so that a leak can show. */
  readonly steady_seconds: number;
  /** More than one are a cluster. */
  readonly natsServers: number;
  /** Between the sites, when no fault adds to it. */
  readonly round_trip_ms: number;
  readonly hasReplicas: boolean;
  readonly callers: readonly CallerName[];
  readonly faults: readonly FaultName[];
  /** The share of the turns that have two faults at once. */
  readonly overlap: number;
  /** One of them follows each round, after a rehearsal of restores. */
  readonly recoveries: readonly RecoveryName[];
}

/** A shorter steady part would show nothing. */
const STEADY_SECONDS_MIN = 210;

/** A run needs about as long again to reach all faults. */
const steadySecondsOf = (seconds: number): number =>
  seconds < 2 * STEADY_SECONDS_MIN ? 0 : Math.max(STEADY_SECONDS_MIN, seconds / 3);

/** One round of members alone, in which each of up to ten faults strikes once, however slow the machine is. */
export const membersAlone = (seed: number, names: readonly FaultName[]): Plan => ({
  seed,
  // The round takes longer than this.
  seconds: 2,
  turns_min: names.length,
  steady_seconds: 0,
  natsServers: 1,
  round_trip_ms: 0,
  hasReplicas: false,
  callers: ['keys over NATS'],
  faults: names,
  overlap: 0,
  recoveries: [],
});

/** One round, in which members of the last release are upgraded and go back. */
export const mixedVersions = (seed: number): Plan => ({
  ...membersAlone(seed, ['upgrade and go back']),
  callers: ['keys over NATS', 'documents', 'leases', 'lock'],
});

/** They demand that no call fails, or that all callers succeed at each step. Other faults or a flood prevent that. */
const ONLY_ALONE: readonly FaultName[] = ['rolling restart', 'upgrade and go back'];
const soakFaults = (Object.keys(faults) as FaultName[]).filter((name) => !ONLY_ALONE.includes(name));

/** The soak: everything at once, as far as this machine permits it. */
export function wholeProduct(seed: number, seconds: number): Plan {
  const isAvailable = { 'small disks': canFillDisks(), 'the last release': !releasedIsMissing };
  const fits = (name: FaultName): boolean => {
    const { needs } = faultOf(name);
    return needs === undefined || isAvailable[needs];
  };
  return {
    seed,
    seconds,
    turns_min: 1,
    steady_seconds: steadySecondsOf(seconds),
    natsServers: 3,
    round_trip_ms: 0,
    hasReplicas: true,
    callers: Object.keys(callers) as CallerName[],
    faults: soakFaults.filter(fits),
    overlap: 0.5,
    recoveries: Object.keys(recoveries) as RecoveryName[],
  };
}

const LACKS = {
  'small disks': 'mounting a small file system is not permitted, which takes root',
  'the last release': `this is not a clone with the last release, ${LAST_RELEASE}; try git fetch --unshallow`,
};

/** One sentence for each fault that `wholeProduct` could not take. */
export function leftOutOf(whole: Plan): string[] {
  return soakFaults.flatMap((name) => {
    const { needs } = faultOf(name);
    return needs === undefined || whole.faults.includes(name) ? [] : [`LEFT OUT: ${name}, because ${LACKS[needs]}.`];
  });
}
