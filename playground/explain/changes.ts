/** The notes that come from comparing a step with the one before: on crashes, the network, logs and the client. */
import type { Entry } from '../../common/raft-types.js';
import { listed } from '../../common/text/amounts.js';
import { clientsOf, type Request } from '../player/client.js';
import { textOf } from '../player/format.js';
import type { Step } from '../player/session.js';
import type { MemberView } from '../player/view.js';
import { entriesText, membersText, type Note } from './note.js';

export function memberNotes(now: MemberView, before: MemberView): readonly Note[] {
  const texts: string[] = [];
  const isStopped = now.role === 'stopped';
  const wasStopped = before.role === 'stopped';
  if (isStopped && !wasStopped) texts.push('stopped. Only its disk remains.');
  if (!isStopped && wasStopped) texts.push('restarted with the term, vote and log on its disk.');
  if (now.isIsolated && !before.isIsolated) texts.push('lost every connection, and got no warning of that.');
  if (!now.isIsolated && before.isIsolated) texts.push('got its connections back.');
  if (now.appliedIndex < before.appliedIndex) texts.push('lost its store, but kept its log.');
  return texts.map((text) => ({ by: now.id, weight: 'key', text }));
}

export function valueNotes({ id, storedValue }: MemberView, before: MemberView): readonly Note[] {
  if (storedValue === null || storedValue === before.storedValue) return [];
  return [{ by: id, weight: 'plain', text: `applied the write: its stored value is now ${storedValue}.` }];
}

/** The entries in a member's snapshot and in its log. */
const heldEntries = ({ log, snapshotIndex }: MemberView, { applied }: Step): readonly Entry[] => [
  ...applied.filter(({ index }) => index <= snapshotIndex),
  ...log.map(({ entry }) => entry),
];

/** The entries that a member had before the step, and has no longer. */
export function goneEntries(now: MemberView, before: MemberView, step: Step): readonly Entry[] {
  const kept = heldEntries(now, step);
  const isKept = (entry: Entry) => kept.some(({ index, term }) => index === entry.index && term === entry.term);
  return before.log.map(({ entry }) => entry).filter((entry) => !isKept(entry));
}

export function lossNotes(now: MemberView, before: MemberView, step: Step): readonly Note[] {
  const gone = goneEntries(now, before, step);
  const [first] = gone;
  if (first === undefined) return [];
  if (now.role === 'stopped') {
    return [{ by: now.id, weight: 'loss', text: `lost ${entriesText(gone)}, which its disk had not written yet.` }];
  }
  const successor = heldEntries(now, step).find(({ index }) => index === first.index);
  const values = gone.flatMap((entry) => (entry.kind === 'command' ? [textOf(entry.data)] : []));
  const sentences = [
    `overwrote ${entriesText(gone)}: the leader's entry ${first.index} is of term ${successor?.term}, ` +
      `not of term ${first.term}, and the leader's log wins.`,
  ];
  if (values.length > 0) sentences.push(`No client got an OK for ${listed(values)}.`);
  return [{ by: now.id, weight: 'loss', text: sentences.join(' ') }];
}

export function partitionNotes({ side, members }: Step, before: Step): readonly Note[] {
  if (side.join() === before.side.join()) return [];
  const others = members.map(({ id }) => id).filter((id) => !side.includes(id));
  if (side.length === 0 || others.length === 0) return [{ weight: 'key', text: 'The partition ended.' }];
  return [{ weight: 'key', text: `A partition separated ${membersText(side)} from ${membersText(others)}.` }];
}

export function networkNotes(step: Step, before: Step): readonly Note[] {
  const notes: Note[] = [];
  const delayed = ({ messages }: Step) => messages.filter(({ isDelayed }) => isDelayed).length;
  if (delayed(step) > delayed(before)) notes.push({ weight: 'plain', text: 'The message waits until you deliver it.' });
  if (step.lost.length > 0) {
    const receivers = step.members.map(({ id }) => id).filter((id) => step.lost.some(({ to }) => to === id));
    const weight = /\bdrop\b/.test(step.move.command) ? 'key' : 'aside';
    notes.push({ weight, text: `What was sent to ${membersText(receivers)} did not arrive.` });
  }
  return notes;
}

/**
 * Names the members at which no time has passed while it did at others. A difference of one tick does not count,
 * because the clocks tick in turn.
 */
export function clockNotes(step: Step, before: Step): readonly Note[] {
  const running = step.members.filter(({ role }) => role !== 'stopped');
  const passed = ({ id, ticks }: MemberView) => ticks - (before.members.find((each) => each.id === id)?.ticks ?? 0);
  const still = running.filter((member) => passed(member) === 0).map(({ id }) => id);
  if (still.length === 0 || running.every((member) => passed(member) < 2)) return [];
  return [{ weight: 'aside', text: `Meanwhile, time stood still for ${membersText(still)}.` }];
}

/** The client's requests that have ended in this step. One that is rejected at once is explained by its member. */
export function clientNotes(step: Step, before: Step): readonly Note[] {
  const hasTwo = clientsOf(step.requests, step.members).length > 1;
  return step.requests.flatMap((request, i): Note[] => {
    const earlier = before.requests[i];
    const isRejectedAtOnce = earlier === undefined && request.outcome === 'failed';
    const isNews = request.outcome !== 'waiting' && request.outcome !== earlier?.outcome && !isRejectedAtOnce;
    const client = hasTwo ? `Client ${request.client}` : 'The client';
    return isNews ? [{ weight: 'key', text: outcomeText(request, client) }] : [];
  });
}

function outcomeText({ kind, outcome, value, to }: Request, client: string): string {
  if (kind === 'read' && outcome === 'done') return `${client} read ${value ?? 'no value'} at member ${to}.`;
  if (kind === 'read') return `${client}'s read failed, because no leader confirmed it. It got no stale value.`;
  if (outcome === 'done') return `${client} got its OK: ${value} is written, and no crash can undo that.`;
  return `${client} cannot know whether ${value} was written: member ${to} no longer leads, and has not answered.`;
}
