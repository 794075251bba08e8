/** Applies a batch of committed entries to the overlay, and collects their changes for the next flush. */
import { decodeCommand } from '../../machines/common/codec/codec.js';
import type { Command, Decision, KeyValue } from '../../machines/common/commands.js';
import { invariant, unreachable } from '../../machines/common/invariant.js';
import type { Entry } from '../../machines/common/raft-types.js';
import type { Pending } from '../state/write-batch.js';
import { applyOperation } from './apply-command.js';
import { digestOf } from './request-digest.js';
import { type Committed, refuse } from './state-overlay.js';
import { outcomeOf } from './recorded-result.js';
import type { AppliedEntry } from '../ports.js';
import { fetchLocations } from '../read/reads.js';
import { clientName, type RequestRecord } from './request-dedup.js';
import type { StoreState } from '../state/store-state.js';

/** Records fetched for the current batch, by location. */
export type Fetched = Map<string, KeyValue>;
export const locationName = (location: { readonly main: number; readonly sub: number }): string =>
  `${location.main}.${location.sub}`;

interface Step extends Committed {
  readonly decision: Decision | null;
  readonly record: RequestRecord | null;
}

const NOTHING: Committed = { changes: [], leases: [] };

/**
 * Applies the entries in order. From the first command that needs a record that is not in memory, the rest is a dry run
 * that only collects the missing records. These are fetched in one call, and the commands are applied again.
 */
export async function applyBatch(
  state: StoreState,
  entries: readonly Entry[],
  pending: () => Pending,
  fetched: Fetched,
): Promise<readonly AppliedEntry[]> {
  const commands = entries.map((entry) => (entry.kind === 'command' ? decodeCommand(entry.data) : null));
  const applied: AppliedEntry[] = [];
  while (applied.length < entries.length) {
    // [safety] `pending` is read on every pass: a flush may have replaced it during the fetch.
    tryApply(state, entries, commands, applied, pending());
    const locations = state.overlay.missing;
    if (locations.length === 0) continue;
    const records = await fetchLocations(state, locations);
    for (const [n, location] of locations.entries()) fetched.set(locationName(location), records[n] as KeyValue);
    state.overlay.clearMissing();
  }
  fetched.clear();
  return applied;
}

/** Continues at the first unapplied entry, and rolls back everything from the first one that lacked a record. */
function tryApply(
  state: StoreState,
  entries: readonly Entry[],
  commands: readonly (Command | null)[],
  applied: AppliedEntry[],
  pending: Pending,
): void {
  const { overlay: overlay } = state;
  const first = applied.length;
  const undo: Step[] = [];
  let before = { revision: overlay.revision, compact_revision: overlay.compact_revision };
  for (let i = first; i < entries.length; i++) {
    if (undo.length === 0) before = { revision: overlay.revision, compact_revision: overlay.compact_revision };
    const entry = entries[i] as Entry;
    const step = applyEntry(state, entry, commands[i] as Command | null);
    if (overlay.missing.length > 0) undo.push(step);
    else accept(state, entry, step, pending, applied);
  }
  if (undo.length === 0) return;
  for (const step of undo.toReversed()) overlay.rollback(step);
  overlay.revision = before.revision;
  overlay.compact_revision = before.compact_revision;
  state.requests.rollback((entries[applied.length] as Entry).index);
}

function accept(state: StoreState, entry: Entry, step: Step, pending: Pending, applied: AppliedEntry[]): void {
  for (const change of step.changes) pending.changes.push(change);
  for (const change of step.leases) pending.leases.push(change);
  if (step.record !== null) pending.records.push(step.record);
  if (entry.kind === 'configuration')
    pending.configuration = { index: entry.index, configuration: entry.configuration };
  if (entry.kind === 'command') pending.bytes += entry.data.length;
  state.applied_index = pending.index = entry.index;
  pending.term = entry.term;
  pending.revision = state.overlay.revision;
  pending.compact_revision = state.overlay.compact_revision;
  applied.push({ index: entry.index, term: entry.term, decision: step.decision, leases: step.leases });
}

function applyEntry(state: StoreState, entry: Entry, command: Command | null): Step {
  switch (entry.kind) {
    case 'empty':
    case 'configuration':
      return { ...NOTHING, decision: null, record: null };
    case 'command':
      invariant(command !== null, 'a command entry has a command', { index: entry.index });
      return applyCommand(state, entry.index, command);
    default:
      return unreachable(entry);
  }
}

/** [safety] Checks for a duplicate request before anything reads the state. */
function applyCommand(state: StoreState, index: number, command: Command): Step {
  const { overlay: overlay, requests } = state;
  const { request, operation } = command;
  const digest = request === null ? 0 : digestOf(operation);
  const known = request === null ? null : requests.lookup(request, digest, index, overlay.revision);
  if (known !== null) return { ...NOTHING, decision: known, record: null };
  // The leader records a quota refusal in the command, so that every member reaches the same result.
  const decision = command.refused === null ? applyOperation(overlay, operation) : refuse(overlay, command.refused);
  const { changes, leases } = overlay.commit();
  // A negative number, which only earlier versions logged, cannot be recorded.
  if (request === null || request.number < 0) return { decision, changes, leases, record: null };
  const record: RequestRecord = {
    index,
    client: clientName(request.client),
    number: request.number,
    digest,
    outcome: outcomeOf(decision),
  };
  requests.add(record);
  return { decision, changes, leases, record };
}
