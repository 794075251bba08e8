/**
 * Decides when two nodes, or two messages, are the same: when their fingerprints are equal.
 *
 * A fingerprint has every field that is not named here, so a new field of the chart is covered by default. A field may
 * be left out only if no later decision reads it.
 */
import { createHash } from 'node:crypto';
import type { RaftContext } from '../../machines/raft/context.js';
import { roleOf } from '../../machines/raft/raft.machine.js';
import type { SavedNode } from '../../playground/player/cluster.js';
import { textOf } from '../../playground/player/format.js';

type Omitted = Partial<Record<keyof RaftContext, undefined>>;
const omit = (...fields: readonly (keyof RaftContext)[]): Omitted =>
  Object.fromEntries(fields.map((field) => [field, undefined]));

/** The log is the node's disk, which is listed once. With a timeout of two ticks, the random draw changes nothing. */
const neverRead = omit('log', 'settings', 'ticks', 'randomState', 'cause', 'reportedStatus', 'successor');
const readByLeaders = omit('noOpIndex', 'round', 'stallCheck');
const readByCandidates = omit('votes', 'isTransferCampaign');
const readWithoutState = omit('leader_contact_tick');

export function fingerprintOf({ snapshot, ...node }: SavedNode): string {
  if (snapshot === null) return describe(node);
  const { context, value } = snapshot;
  const role = roleOf(snapshot);
  const relevant = {
    ...context,
    ...neverRead,
    ...(role !== 'leader' && readByLeaders),
    ...(role !== 'candidate' && role !== 'preCandidate' && readByCandidates),
    ...(!context.needsSnapshot && readWithoutState),
  };
  return createHash('sha256')
    .update(describe([value, relevant, node], context.ticks))
    .digest('base64');
}

/** A value as text. The chart only asks how long ago a tick was, so a tick is written as its age at `now`. */
export function describe(value: unknown, now = 0): string {
  if (typeof value !== 'object' || value === null) return String(value);
  if (value instanceof Uint8Array) return `${textOf(value)}/${value.length}`;
  const parts: string[] = [];
  if (value instanceof Map || value instanceof Set) {
    for (const item of value) parts.push(describe(item, now));
    parts.sort();
  } else if (Array.isArray(value)) {
    for (const item of value) parts.push(describe(item, now));
  } else {
    for (const name in value) {
      const field = value[name as keyof typeof value] as unknown;
      if (field === undefined) continue;
      const isTick = name === 'tick' || name.endsWith('_tick');
      parts.push(`${name}:${isTick ? now - Number(field) : describe(field, now)}`);
    }
  }
  return `(${parts.join()})`;
}
