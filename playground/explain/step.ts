/** Says in a few sentences what happened in a step, and why. */
import type { MemberId } from '../../common/raft-types.js';
import type { Step } from '../player/session.js';
import { type MemberView, newestLeader } from '../player/view.js';
import {
  clientNotes,
  clockNotes,
  lossNotes,
  memberNotes,
  networkNotes,
  partitionNotes,
  valueNotes,
} from './changes.js';
import { eventNotes } from './events.js';
import { capitalized, membersText, type Note } from './note.js';

export type Sentence = Pick<Note, 'weight' | 'text'>;

/** A step with more sentences than this keeps the weighty ones, and as many others as fit. */
const SENTENCES_MAX = 4;

export function explain(step: Step, before: Step | undefined): readonly Sentence[] {
  if (before === undefined || step.isStart) return [{ weight: 'plain', text: startText(step) }];
  const ofMembers = (notesOf: (now: MemberView, was: MemberView, step: Step) => readonly Note[]) =>
    step.members.flatMap((member, i) => notesOf(member, before.members[i] ?? member, step));
  const notes = [
    ...ofMembers(memberNotes),
    ...partitionNotes(step, before),
    ...ofMembers(lossNotes),
    ...step.events.flatMap(eventNotes),
    ...ofMembers(valueNotes),
    ...clientNotes(step, before),
    ...networkNotes(step, before),
    ...clockNotes(step, before),
  ];
  const sentences = weightiest(sentencesOf(lastOnEachTopic(notes)));
  if (sentences.length > 0) return sentences;
  const ticking = step.members.filter(({ ticks }, i) => ticks !== before.members[i]?.ticks);
  const waiting = ticking.filter(({ electionTimer }) => electionTimer !== null).map(({ id }) => id);
  if (waiting.length > 0)
    return sentencesOf(
      waiting.map((by) => ({
        by,
        weight: 'aside',
        text: 'heard from no leader, and kept counting down to an election.',
      })),
    );
  return [{ weight: 'routine', text: ticking.length > 0 ? 'Time passed, and no member acted.' : 'Nothing changed.' }];
}

/** Whether nothing happened but heartbeats and the like. */
export const isRoutine = (sentences: readonly Sentence[]): boolean =>
  sentences.every(({ weight }) => weight === 'routine' || weight === 'aside');

function startText(step: Step): string {
  const leader = newestLeader(step);
  if (leader === undefined) return 'No member leads. Each follower waits until its election timer runs out.';
  const { id, currentTerm, commitIndex } = leader;
  return `Member ${id} leads term ${currentTerm}, and has committed the log up to entry ${commitIndex}.`;
}

/** Keeps each member's last note on a topic, and all key notes: those tell of changes that later notes build on. */
const lastOnEachTopic = (notes: readonly Note[]): readonly Note[] =>
  notes.filter(({ by, topic, weight }, i) => {
    if (topic === undefined || weight === 'key') return true;
    return !notes.slice(i + 1).some((later) => later.by === by && later.topic === topic);
  });

/** One sentence for each text, with all members of which it is true. */
function sentencesOf(notes: readonly Note[]): readonly Sentence[] {
  const groups = new Map<string, { readonly note: Note; readonly ids: Set<MemberId> }>();
  for (const note of notes) {
    const fitsOnlyOneMember = /\bit(self)?\b/i.test(note.text);
    const key = fitsOnlyOneMember ? `${note.by} ${note.text}` : note.text;
    const group = groups.getOrInsert(key, { note, ids: new Set() });
    if (note.by !== undefined) group.ids.add(note.by);
  }
  return [...groups.values()].map(({ note: { weight, text }, ids }) => {
    if (ids.size === 0) return { weight, text };
    const subject = capitalized(membersText([...ids].sort()));
    return { weight, text: `${subject} ${ids.size === 1 ? text : text.replace(/\bits\b/g, 'their')}` };
  });
}

function weightiest(sentences: readonly Sentence[]): readonly Sentence[] {
  if (isRoutine(sentences)) return sentences;
  const news = sentences.filter(({ weight }) => weight !== 'routine');
  const weighty = news.filter(({ weight }) => weight === 'key' || weight === 'loss');
  if (news.length <= SENTENCES_MAX || weighty.length === 0) return news;
  const capacity = Math.max(0, SENTENCES_MAX - weighty.length);
  const fitting = news.filter(({ weight }) => weight === 'plain').slice(0, capacity);
  return news.filter((sentence) => weighty.includes(sentence) || fitting.includes(sentence));
}
